namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A tree as of one revision, for <see cref="TreeReader"/>. A copy of the whole path for each change would be most of its cost. So the writer replaces one
/// pointer in a published node: a record in its leaf, or a leaf in its parent. It notes the old one in the newest view only: an older view stays right only if
/// a reader has held it (<see cref="PublishedRootCell"/>), for the writer then leaves its nodes alone.
/// </summary>
/// <param name="root">Of the tree.</param>
/// <param name="revision">Records that are made later have a higher one.</param>
/// <param name="stamp">Nodes that are made later have a higher one.</param>
internal sealed class TreeView(TreeNode root, long revision = long.MaxValue, long stamp = long.MaxValue)
{
    /// <summary>Bounds the search of a reader that meets a later record or leaf.</summary>
    private const int OverwritesMax = 1024;

    private Overwrite? _newest;

    public static TreeView Empty { get; } = new(KeyValueTree.Empty);

    /// <summary>Its leaves and records have to be resolved.</summary>
    public TreeNode Root => root;

    public long Stamp => stamp;

    /// <summary>The writer's thread.</summary>
    public bool TakesOverwrites => _newest is not { Count: OverwritesMax };

    /// <summary>The writer's thread, before the pointer is replaced.</summary>
    public void Note(object written, object replaced) => Volatile.Write(ref _newest, new Overwrite(written, replaced, _newest));

    public bool IsLater(KeyValueRecord record) => record.ModifyRevision > revision;

    public bool IsLater(LeafNode leaf) => leaf.Stamp > stamp;

    /// <summary>The record that was in a slot when the view was made, from the one that is there now.</summary>
    public KeyValueRecord Resolve(KeyValueRecord record) => IsLater(record) ? (KeyValueRecord)Undo(record) : record;

    /// <summary>The leaf that was in a slot when the view was made, from the one that is there now.</summary>
    public LeafNode Resolve(LeafNode leaf) => IsLater(leaf) ? (LeafNode)Undo(leaf) : leaf;

    private object Undo(object found)
    {
        // The slot was written after its note, so the notes are read after the slot.
        Volatile.ReadBarrier();
        for (Overwrite? overwrite = Volatile.Read(ref _newest); overwrite is not null; overwrite = overwrite.Earlier)
        {
            if (overwrite.Written == found) found = overwrite.Replaced;
        }

        return found;
    }

    private sealed class Overwrite(object written, object replaced, Overwrite? earlier)
    {
        public object Written => written;

        public object Replaced => replaced;

        public Overwrite? Earlier { get; } = earlier;

        public int Count { get; } = (earlier?.Count ?? 0) + 1;
    }
}
