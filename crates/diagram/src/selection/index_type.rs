//! A macro for types that index only their own lists.

macro_rules! index_list {
    ($name:ident, $list:ty, $item:ty) => {
        impl std::ops::Index<$name> for $list {
            type Output = $item;

            fn index(&self, index: $name) -> &$item {
                &self[index.0]
            }
        }

        impl std::ops::IndexMut<$name> for $list {
            fn index_mut(&mut self, index: $name) -> &mut $item {
                &mut self[index.0]
            }
        }
    };
}

/// Lets an index type enumerate lists, and index those of these items.
macro_rules! index_type {
    ($visibility:vis $name:ident for $($item:ty),+) => {
        impl $name {
            /// Iterates over a list with the index of each item.
            $visibility fn enumerate<T>(
                list: &[T],
            ) -> impl DoubleEndedIterator<Item = ($name, &T)> + ExactSizeIterator + Clone {
                list.iter().enumerate().map(|(index, item)| ($name(index), item))
            }
        }

        $(index_list!($name, [$item], $item); index_list!($name, Vec<$item>, $item);)+
    };
}
