module memberlist-node

go 1.19

require github.com/hashicorp/memberlist v0.2.2
