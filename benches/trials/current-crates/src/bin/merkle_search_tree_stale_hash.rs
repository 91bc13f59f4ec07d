//! merkle-search-tree 0.8.0 gives two trees with the same content different root hashes.
//!
//! If a new key separates a page from its whole high page, `page.rs:409` keeps the page's cached hash, which
//! still covers that high page. The program exits with 1 if a call of `root_hash` changes a later result.

use std::process::ExitCode;

use merkle_search_tree::MerkleSearchTree;

fn main() -> ExitCode {
    let mut hashed_often = MerkleSearchTree::<&str, ()>::default();
    let mut hashed_once = MerkleSearchTree::<&str, ()>::default();

    // The second key is on a higher level than the first. The third lies between them, on a still higher one.
    for key in ["k664", "k43", "k566"] {
        hashed_often.upsert(key, &());
        hashed_often.root_hash();
        hashed_once.upsert(key, &());
    }

    println!("hashed after each key: {:02x?}", hashed_often.root_hash().as_bytes());
    println!("hashed at the end:     {:02x?}", hashed_once.root_hash().as_bytes());
    if hashed_often.root_hash() == hashed_once.root_hash() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
