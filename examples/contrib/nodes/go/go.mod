module rumormill/nodes

go 1.19
