%% Broadcast with processes. With any argument it forgets to repeat what it told.
-module(broadcast).
-export([main/0]).

main() ->
    ets:new(values, [named_table, public, ordered_set]),
    serve(io:get_line(""), []).

serve(eof, _) -> halt();
serve(Line, Others) ->
    [[Src], [Me], [Type]] = [field(Key, Line) || Key <- ["src", "dest", "type"]],
    Peers = Others ++ lists:delete(Me, field("node_ids", Line)),
    Received = [list_to_integer(Word) || Word <- field("message", Line) ++ field("values", Line)],
    ets:insert(values, [{Value} || Value <- Received]),
    Answer = fun(Fields) -> send(Me, Src, [Type, "_ok"], [",\"in_reply_to\":", field("msg_id", Line), Fields]) end,
    case Type of
        "tell" -> ok;
        "read" -> Answer(io_lib:format(",\"messages\":~w", [values()]));
        "broadcast" -> [tell(Me, Peer, Received) || Peer <- Peers], Answer("");
        "init" -> [spawn(fun() -> repeat(Me, Peers) end) || init:get_plain_arguments() == []], Answer("");
        _ -> Answer("")
    end,
    serve(io:get_line(""), Peers).

repeat(Me, Peers) ->
    timer:sleep(200 + rand:uniform(200)),
    tell(Me, lists:nth(rand:uniform(length(Peers)), Peers), values()),
    repeat(Me, Peers).

values() -> [Value || {Value} <- ets:tab2list(values)].

tell(Me, Peer, Values) -> send(Me, Peer, "tell", io_lib:format(",\"values\":~w", [Values])).

send(Me, Dest, Type, Fields) ->
    io:format("{\"src\":\"~s\",\"dest\":\"~s\",\"body\":{\"type\":\"~s\"~s}}~n", [Me, Dest, Type, Fields]).

%% Returns the words of a field. Erlang has a module for JSON only since OTP 27.
field(Key, Line) ->
    case re:run(Line, ["\"", Key, "\":(\\[[^]]*|[^,}]*)"], [{capture, [1], list}]) of
        {match, [Text]} -> string:lexemes(Text, "[\", ");
        nomatch -> []
    end.
