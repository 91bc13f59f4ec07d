//! merkle-search-tree 0.8.0: trees with the same keys have different root hashes.

use merkle_search_tree::MerkleSearchTree;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert { key: String },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("merkle-search-tree", |_| Tree::default(), edit, view)
        .updates(Order::Any, |tree, key| tree.upsert(key.clone(), &()))
        .assert_pass_within(Budget::Seconds(5));
}

// The library's calls.

type Tree = MerkleSearchTree<String, ()>;

fn edit(tree: &mut Tree, Edit::Insert { key }: &Edit) -> String {
    tree.upsert(key.clone(), &());
    key.clone()
}

fn view(tree: &mut Tree) -> String {
    format!("{:032x}", u128::from_be_bytes(*tree.root_hash().as_bytes()))
}
