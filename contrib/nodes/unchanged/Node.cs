// Broadcast with tasks. With any argument it forgets to repeat what it told.
using System.Text.Json;

string me = "";
string[] others = [];
var values = new SortedSet<long>();

void Send(string dest, object body) => Console.WriteLine(JsonSerializer.Serialize(new { src = me, dest, body }));

async Task Repeat()
{
    while (args.Length == 0 && others.Length > 0)
    {
        await Task.Delay(Random.Shared.Next(200, 400));
        lock (values) Send(others[Random.Shared.Next(others.Length)], new { type = "tell", values });
    }
}

while (Console.ReadLine() is string line)
{
    var message = JsonDocument.Parse(line).RootElement;
    var body = message.GetProperty("body");
    var type = body.GetProperty("type").ToString();
    var answer = new Dictionary<string, object> { ["type"] = type + "_ok" };
    lock (values)
    {
        switch (type)
        {
            case "tell":
                values.UnionWith(body.GetProperty("values").Deserialize<long[]>());
                continue;
            case "init":
                me = body.GetProperty("node_id").ToString();
                others = [.. body.GetProperty("node_ids").Deserialize<string[]>().Except([me])];
                _ = Repeat();
                break;
            case "broadcast":
                var value = body.GetProperty("message").GetInt64();
                values.Add(value);
                foreach (var other in others) Send(other, new { type = "tell", values = new[] { value } });
                break;
            case "read":
                answer["messages"] = values;
                break;
        }
        answer["in_reply_to"] = body.GetProperty("msg_id");
        Send(message.GetProperty("src").ToString(), answer);
    }
}
