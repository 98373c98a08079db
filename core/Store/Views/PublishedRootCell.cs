namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Hands the newest <see cref="PublishedRoot"/> from the one writer to any number of readers, without a lock (R6).</summary>
/// <remarks>
/// This is the whole argument for the store's memory ordering. Its parts lie here, in <see cref="PublishedRoot.IsHeld"/>, in <see cref="TreeView"/>, and in
/// <see cref="LeafNode.Replace"/> and <see cref="BranchNode.Replace"/>. The interleaving tests try the orders of its steps, each of which they make visible at
/// once; so they cannot find a missing fence.
/// <list type="number">
/// <item>Release: everything that the writer stored before <see cref="Publish"/> (nodes, rows, changes, the bytes of keys and values, the root's own
/// fields) is visible to a reader that sees the reference, because the reference is stored by an exchange and loaded by an acquire read.</item>
/// <item>Freeze: nodes carry the stamp of the run that made them, and the tree moves to a new stamp before the root gets here
/// (<see cref="KeyValueTree{TSteps}.Freeze"/>). In older nodes the writer only replaces slots, which the newest root's <see cref="TreeView"/> undoes.</item>
/// <item>Overwrite: the writer stores the note and then the slot, which is a release. A reader loads an address as an acquire. It loads a leaf plainly, and has a
/// barrier before it loads the notes. A descent reads nothing of a later leaf but its stamp, for that leaf may be changing.</item>
/// <item>Append: the writer adds rows and values behind all that any root names. It replaces a slab's array only by a copy, stored as a release.</item>
/// <item>Recent: the writer marks a key before it publishes the key's change, and a reader loads the mark after the root. So a record of the
/// <see cref="RecentReads"/> that is not older than the mark is the key's version in that root, or in a later one that is published.</item>
/// <item>Hold: a reader marks the root and then looks whether it is still the newest; the writer replaces the root and then looks for the mark. With a full
/// fence between the two steps of each, one of them sees the other: the writer leaves that root's nodes alone, or the reader tries again.</item>
/// <item>One word: tree, index and count travel behind one reference, and a reference is loaded and stored whole. They cannot be mixed from two states.</item>
/// <item>No going back: all roots go through one location, whose stores every thread sees in one order; a thread's second read is not older than its
/// first.</item>
/// <item>Lifetime: a reader's reference keeps the nodes and slabs of its root. Values on disk are kept by the <see cref="OpenViews"/>.</item>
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

    /// <summary>Replaces the newest state with one that rejects every read. The writer's thread only, which must never change the old trees again.</summary>
    internal void Release() => _ = Interlocked.Exchange(ref _newest, Peek().ToReleased());

    /// <summary>The newest published state, to keep for any time. It costs the writer a copy of each path that it next changes. Any thread.</summary>
    /// <exception cref="StoreReleasedException">The store has been released.</exception>
    internal PublishedRoot Hold() => HoldNewest() is { IsReleased: false } root ? root : throw new StoreReleasedException();

    private PublishedRoot HoldNewest()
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

    /// <summary>Opens a view of the newest published state. Any thread.</summary>
    internal StoreView Open(OpenViews views, ViewOptions options)
    {
        TSteps.Step();
        StoreView view = views.Add(options);
        PublishedRoot root = (options & ViewOptions.WithoutTrees) != 0 ? Peek() : HoldNewest();
        TSteps.Step();
        view.Attach(root);
        if (!root.IsReleased) return view;
        view.Dispose();
        throw new StoreReleasedException();
    }

    /// <summary>The newest published state, for all but its trees. Any thread.</summary>
    internal PublishedRoot Peek()
    {
        TSteps.Step();
        return Volatile.Read(ref _newest);
    }

    /// <summary>Looks one key up in the newest published state, at no cost to the writer. Any thread.</summary>
    /// <returns>The address of its version in that root; 0 if the key does not exist, or the root is released.</returns>
    internal long Find(ReadOnlySpan<byte> key, out PublishedRoot root)
    {
        if (TreeReader.TryFind<TSteps>((root = Peek()).Tree, key, out long address)) return address;
        _ = TreeReader.TryFind<TSteps>((root = HoldNewest()).Tree, key, out address);
        return address;
    }

    /// <summary>Looks one key up, and reads its value from wherever that lies, at no cost to the writer. Any thread.</summary>
    internal KeyValueRecord? Load(OpenViews views, ReadOnlySpan<byte> key)
    {
        // A view without a root keeps the values of every state, so the lookup is free to take a second root.
        TSteps.Step();
        using StoreView view = views.Add(ViewOptions.WithoutTrees);
        long address = Find(key, out PublishedRoot root);
        if (root.IsReleased) throw new StoreReleasedException();
        return address > 0 && root.Rows[address] is var row ? new LoadedRow(row, root.Values.Load(row)).ToRecord() : null;
    }

    /// <inheritdoc cref="IStore.TryGetAtOnce"/>
    internal bool TryGetAtOnce(ReadOnlySpan<byte> key, out KeyValueRecord? found)
    {
        RecentReads? recents = Peek().Recent;
        TSteps.Step();
        return (found = recents?.Find(key)) is not null || TryCopy(key, out found);
    }

    private bool TryCopy(ReadOnlySpan<byte> key, out KeyValueRecord? found)
    {
        found = null;
        if (Find(key, out PublishedRoot root) is not (> 0 and var address)) return !root.IsReleased;
        Row row = root.Rows[address];
        if (!row.TryGetValue(out ReadOnlyMemory<byte> value))
        {
            if (root.Values.FindInMemory(row) is not { } cached) return false;
            value = cached;
        }

        found = LoadedRow.ToRecord(row, value);
        TSteps.Step();
        root.Recent?.Add(found, root.AppliedIndex);
        return true;
    }
}
