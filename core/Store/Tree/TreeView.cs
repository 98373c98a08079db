namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A tree as of one publish, for <see cref="TreeReader"/>. A copy of the whole path for each change would be most of its cost. So the writer replaces one slot in a
/// published node: an address in its leaf, or a leaf in its parent. It notes the old content in the newest view only: an older view stays right only if a reader
/// has held it (<see cref="PublishedRootCell{TSteps}"/>), for the writer then leaves its nodes alone.
/// </summary>
/// <param name="root">Of the tree.</param>
/// <param name="rows">Has the versions that it names.</param>
/// <param name="nextAddress">Versions that are made later have this address or a higher one.</param>
/// <param name="stamp">Nodes that are made later have a higher one.</param>
internal sealed class TreeView(TreeNode root, SlabTable rows, long nextAddress = long.MaxValue, long stamp = long.MaxValue)
{
    /// <summary>Bounds the notes of a view, and the search of a reader that meets a later leaf.</summary>
    public const int NotesMax = 1024;

    private const int NotesMin = 16;

    /// <summary>By the distance of a later address from <see cref="NextAddress"/>, the address that it has replaced; 0: none.</summary>
    private long[] _replacedAddresses = [];

    private LeafNote? _newestLeafNote;

    public static TreeView Empty { get; } = new(KeyValueTree.Empty, SlabTable.Empty);

    /// <summary>Its leaves and addresses have to be resolved.</summary>
    public TreeNode Root => root;

    public SlabTable Rows => rows;

    public long NextAddress => nextAddress;

    public long Stamp => stamp;

    /// <summary>Whether the writer may replace one more slot, before it makes the version with this address.</summary>
    public bool TakesNote(long address, int notesMax = NotesMax) => address - nextAddress < notesMax && (_newestLeafNote?.Count ?? 0) < notesMax;

    /// <summary>The writer's thread, before the slot is replaced.</summary>
    public void Note(long written, long replaced)
    {
        int distance = (int)(written - nextAddress);
        if (distance >= _replacedAddresses.Length) Column.Reserve(ref _replacedAddresses, Math.Max(NotesMin, 2 * distance));
        _replacedAddresses[distance] = replaced;
    }

    /// <inheritdoc cref="Note(long, long)"/>
    public void Note(LeafNode written, LeafNode replaced) => Volatile.Write(ref _newestLeafNote, new LeafNote(written, replaced, _newestLeafNote));

    /// <summary>The address that was in a slot when the view was made, from the one that is there now.</summary>
    /// <returns>0: the view is not held, and the slot was replaced after the next publish.</returns>
    public long Resolve(long address) => address < nextAddress ? address : Undo(address);

    /// <summary>The leaf that was in a slot when the view was made, from the one that is there now.</summary>
    /// <returns>Null: the view is not held, and the slot was replaced after the next publish.</returns>
    public LeafNode? Resolve(LeafNode leaf) => leaf.Stamp <= stamp ? leaf : Undo(leaf);

    private long Undo(long address)
    {
        long[] replaced = Volatile.Read(ref _replacedAddresses);
        while (address >= nextAddress) address = address - nextAddress < replaced.Length ? replaced[address - nextAddress] : 0;
        return address;
    }

    private LeafNode? Undo(LeafNode leaf)
    {
        // The writer stores the note and then the slot, both as releases. The slot was loaded plainly, so this keeps the loads of the notes behind it.
        Volatile.ReadBarrier();
        for (LeafNote? note = Volatile.Read(ref _newestLeafNote); note is not null; note = note.Earlier)
        {
            if (note.Written == leaf) return note.Replaced;
        }

        return null;
    }

    private sealed record LeafNote(LeafNode Written, LeafNode Replaced, LeafNote? Earlier)
    {
        public int Count { get; } = (Earlier?.Count ?? 0) + 1;
    }
}
