namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A tree as of one publish, for <see cref="TreeReader"/>. Copying the whole path would be most of the cost of a change, so the writer instead replaces one
/// slot in a published node: an address in a leaf, or a leaf in its parent. It records the old content in an undo note, in the newest view only. An older view
/// therefore stays correct only if a reader has held it (<see cref="PublishedRootCell{TSteps}"/>), in which case the writer does not modify its nodes.
/// </summary>
/// <param name="root">The root of the tree.</param>
/// <param name="rows">The table that holds the versions that the tree references.</param>
/// <param name="nextAddress">The lowest address that a version created after this view can have.</param>
/// <param name="stamp">The view's stamp. Nodes that are created later have a higher stamp.</param>
internal sealed class TreeView(TreeNode root, SlabTable rows, long nextAddress = long.MaxValue, long stamp = long.MaxValue)
{
    /// <summary>The maximum number of undo notes of each kind in a view. It also bounds the search by a reader that encounters a newer leaf.</summary>
    public const int NotesMax = 1024;

    private const int NotesMin = 16;

    /// <summary>
    /// For each newer address, the address that it replaced, or 0 if none is recorded. The index is the newer address's distance from
    /// <see cref="NextAddress"/>.
    /// </summary>
    private long[] _replacedAddresses = [];

    private LeafNote? _newestLeafNote;

    public static TreeView Empty { get; } = new(KeyValueTree.Empty, SlabTable.Empty);

    /// <summary>The root. The leaves and addresses that are reached from it must be resolved through this view.</summary>
    public TreeNode Root => root;

    public SlabTable Rows => rows;

    public long NextAddress => nextAddress;

    public long Stamp => stamp;

    /// <summary>Returns true if the writer may replace one more slot before it creates the version with this address.</summary>
    public bool CanRecordUndo(long address, int notesMax = NotesMax) => address - nextAddress < notesMax && (_newestLeafNote?.Count ?? 0) < notesMax;

    /// <summary>Records the old content of a slot. Call it on the writer's thread, before the slot is replaced.</summary>
    public void RecordUndo(long written, long replaced)
    {
        int distance = (int)(written - nextAddress);
        if (distance >= _replacedAddresses.Length) Column.Reserve(ref _replacedAddresses, Math.Max(NotesMin, 2 * distance));
        _replacedAddresses[distance] = replaced;
    }

    /// <inheritdoc cref="RecordUndo(long, long)"/>
    public void RecordUndo(LeafNode written, LeafNode replaced) => Volatile.Write(ref _newestLeafNote, new LeafNote(written, replaced, _newestLeafNote));

    /// <summary>Maps the address that is in a slot now to the address that was there when the view was created.</summary>
    /// <returns>The original address, or 0 if the view is not held and the slot was replaced after the next publish.</returns>
    public long Resolve(long address) => address < nextAddress ? address : Undo(address);

    /// <summary>Maps the leaf that is in a slot now to the leaf that was there when the view was created.</summary>
    /// <returns>The original leaf, or null if the view is not held and the slot was replaced after the next publish.</returns>
    public LeafNode? Resolve(LeafNode leaf) => leaf.Stamp <= stamp ? leaf : Undo(leaf);

    private long Undo(long address)
    {
        long[] replaced = Volatile.Read(ref _replacedAddresses);
        while (address >= nextAddress) address = address - nextAddress < replaced.Length ? replaced[address - nextAddress] : 0;
        return address;
    }

    private LeafNode? Undo(LeafNode leaf)
    {
        // The writer stores the note and then the slot, both with release semantics. The slot was read with a plain load, so this barrier keeps the loads of
        // the notes after it.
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
