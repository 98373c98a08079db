namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Hands the newest <see cref="PublishedRoot"/> from the one writer to any number of readers, without a lock (R6).</summary>
/// <remarks>
/// This is the whole argument for the store's memory ordering. Its parts lie here, in <see cref="PublishedRoot.IsHeld"/>, in <see cref="TreeView"/>, and in
/// <see cref="LeafNode.Replace"/> and <see cref="BranchNode.Replace"/>. The interleaving tests try the orders of its steps, each of which they make visible at
/// once; so they cannot find a missing fence.
/// <list type="number">
/// <item>Release: everything that the writer stored before <see cref="Publish"/> (nodes, records, changes, the bytes of keys and values, the root's own
/// fields) is visible to a reader that sees the reference, because the reference is stored by an exchange and loaded by an acquire read.</item>
/// <item>Freeze: nodes carry the stamp of the run that made them, and the tree moves to a new stamp before the root gets here
/// (<see cref="KeyValueTree{TSteps}.Freeze(long)"/>). In older nodes the writer only replaces pointers, which the newest root's <see cref="TreeView"/> undoes.</item>
/// <item>Overwrite: the writer stores the note and then the pointer, both as releases. A reader loads the pointer plainly. Its load of the revision or stamp
/// behind it depends on that one, and so is ordered; before it loads the notes it has a barrier. A descent reads nothing else of a later leaf, which may be changing.</item>
/// <item>Hint: <see cref="KeyHints"/> leads to the newest copy of a leaf, which is stored as a release before any root has it. A reader loads one slot of it,
/// even while the writer shifts them. The runtime moves references whole, and publishes an object with its reference, so that is null or a record which was the
/// newest of its key at some time since the root was published.</item>
/// <item>Hold: a reader marks the root and then looks whether it is still the newest; the writer replaces the root and then looks for the mark. With a full
/// fence between the two steps of each, one of them sees the other: the writer leaves that root's nodes alone, or the reader tries again.</item>
/// <item>One word: tree, index and count travel behind one reference, and a reference is loaded and stored whole. They cannot be mixed from two states.</item>
/// <item>No going back: all roots go through one location, whose stores every thread sees in one order; a thread's second read is not older than its
/// first.</item>
/// <item>Lifetime: a reader's reference keeps its state alive; the garbage collector takes the place of epochs or reference counts.</item>
/// </list>
/// A reader that checks a lease first and then reads a root: the load of the lease must be an acquire too, so that the root is not loaded before it.
/// </remarks>
internal sealed class PublishedRootCell<TSteps>
    where TSteps : struct, ISteps
{
    private PublishedRoot _newest = PublishedRoot.Initial;

#pragma warning disable RS0030 // The fences of "Hold" above.
    /// <summary>Makes a state visible to readers, and tells its trees which nodes they may write from now on. The writer's thread only.</summary>
    internal void Publish(PublishedRoot root, KeyValueTree<TSteps> live, KeyValueTree<TSteps> deleted)
    {
        TSteps.Step();
        PublishedRoot previous = Interlocked.Exchange(ref _newest, root);
        TSteps.Step();
        bool isPreviousHeld = previous.IsHeld;
        live.OnPublished(root.Tree, isPreviousHeld);
        deleted.OnPublished(root.Deleted, isPreviousHeld);
    }

    /// <summary>The newest published state, to keep for any time. It costs the writer a copy of each path that it next changes. Any thread.</summary>
    internal PublishedRoot Hold()
    {
        while (true)
        {
            PublishedRoot root = Peek();
            TSteps.Step();
            if (!root.IsHeld) root.IsHeld = true;
            Interlocked.MemoryBarrier();
            if (Peek() == root) return root;
        }
    }
#pragma warning restore RS0030

    /// <summary>The newest published state, for all but its trees. Any thread.</summary>
    internal PublishedRoot Peek()
    {
        TSteps.Step();
        return Volatile.Read(ref _newest);
    }

    /// <summary>Looks one key up in the newest published state, at no cost to the writer. Any thread.</summary>
    internal KeyValueRecord? Find(ReadOnlySpan<byte> key) => Find(key, out _);

    /// <inheritdoc cref="Find(ReadOnlySpan{byte})"/>
    internal KeyValueRecord? Find(ReadOnlySpan<byte> key, out PublishedRoot root)
    {
        if (!TreeReader.TryFind<TSteps>((root = Peek()).Tree, key, out KeyValueRecord? record)) TreeReader.TryFind<TSteps>((root = Hold()).Tree, key, out record);
        return record;
    }
}
