namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Passes the newest <see cref="PublishedRoot"/> from the single writer to any number of readers, without a lock (R6).</summary>
/// <remarks>
/// This is the complete argument for the store's memory ordering. The relevant code is here, in <see cref="PublishedRoot.IsHeld"/>, in <see cref="TreeView"/>,
/// and in <see cref="LeafNode.Replace"/> and <see cref="BranchNode.Replace"/>. The interleaving tests try the possible orders of the steps, but make each step
/// visible immediately, so they cannot detect a missing fence.
/// <list type="number">
/// <item>Release: everything that the writer stored before <see cref="Publish"/> (nodes, rows, changes, the bytes of keys and values, the root's own fields) is
/// visible to a reader that sees the reference, because the reference is stored by an exchange and loaded by an acquire read.</item>
/// <item>Freeze: nodes carry a stamp that identifies the batch of entries that created them, and the tree moves to a new stamp before the root is published
/// (<see cref="KeyValueTree{TSteps}.Freeze"/>). In older nodes, the writer only replaces slots, and the newest root's <see cref="TreeView"/> undoes those
/// replacements.</item>
/// <item>Overwrite: the writer stores the undo note, and then the slot with release semantics. A reader loads an address with acquire semantics. It loads a
/// leaf with a plain load, and executes a barrier before it loads the notes. A descent reads only the stamp of a newer leaf, because that leaf may be
/// changing.</item>
/// <item>Append: the writer adds rows and values after all those that any root references. It replaces a slab's array only with a copy, which it stores with
/// release semantics.</item>
/// <item>Recent: the writer sets a key's mark, the revision of its last change, before it publishes that change, and a reader loads the mark after the root.
/// A record in <see cref="RecentReads"/> that is not older than the mark is therefore the key's version in that root, or in a later published root.</item>
/// <item>Hold: a reader flags the root as held and then checks whether it is still the newest. The writer replaces the root and then checks the flag. With a
/// full fence between the two steps on each side, one of them sees the other: either the writer does not modify that root's nodes, or the reader tries
/// again.</item>
/// <item>Atomicity: the tree, index and count are reached through one reference, which is loaded and stored atomically. They cannot come from two different
/// states.</item>
/// <item>Monotonicity: all roots pass through one location, whose stores every thread sees in the same order. A thread's second read is never older than its
/// first.</item>
/// <item>Lifetime: a reader's reference keeps the nodes and slabs of its root alive. <see cref="OpenViews"/> keeps the values on disk.</item>
/// </list>
/// If a reader checks a lease and then reads a root, it must load the lease with acquire semantics too, so that the root is not loaded first.
/// </remarks>
internal sealed class PublishedRootCell<TSteps>
    where TSteps : struct, ISteps
{
    private PublishedRoot _newest = PublishedRoot.Initial;

#pragma warning disable RS0030 // These are the memory fences that "Hold" in the class remarks describes.
    /// <summary>Makes a state visible to readers, and tells the trees which nodes they may modify from now on. Call it only on the writer's thread.</summary>
    internal void Publish(PublishedRoot root, KeyValueTree<TSteps> live, KeyValueTree<TSteps> deleted)
    {
        TSteps.Step();
        PublishedRoot previous = Interlocked.Exchange(ref _newest, root);
        TSteps.Step();
        bool isPreviousHeld = previous.IsHeld;
        live.OnPublished(root.Tree, isPreviousHeld);
        deleted.OnPublished(root.Deleted, isPreviousHeld);
    }

    /// <summary>
    /// Replaces the newest state with one that rejects every read. Call it only on the writer's thread, which must never change the old trees again.
    /// </summary>
    internal void Release() => _ = Interlocked.Exchange(ref _newest, Peek().ToReleased());

    /// <summary>
    /// Returns the newest published state, which the caller may keep indefinitely. Holding it forces the writer to copy each path that it changes next.
    /// Thread-safe.
    /// </summary>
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

    /// <summary>Opens a view of the newest published state. Thread-safe.</summary>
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

    /// <summary>Returns the newest published state without holding it, so its trees may change. Thread-safe.</summary>
    internal PublishedRoot Peek()
    {
        TSteps.Step();
        return Volatile.Read(ref _newest);
    }

    /// <summary>Looks up one key in the newest published state, normally without holding that state, and so at no cost to the writer. Thread-safe.</summary>
    /// <returns>The address of the key's version in <paramref name="root"/>, or 0 if the key does not exist or the root is released.</returns>
    internal long Find(ReadOnlySpan<byte> key, out PublishedRoot root)
    {
        if (TreeReader.TryFind<TSteps>((root = Peek()).Tree, key, out long address)) return address;
        _ = TreeReader.TryFind<TSteps>((root = HoldNewest()).Tree, key, out address);
        return address;
    }

    /// <summary>Looks up one key and reads its value from memory or disk, normally at no cost to the writer. Thread-safe.</summary>
    internal KeyValueRecord? Load(OpenViews views, ReadOnlySpan<byte> key)
    {
        // A view without a root keeps the values of every state, so the lookup may safely switch to a second root.
        TSteps.Step();
        using StoreView view = views.Add(ViewOptions.WithoutTrees);
        long address = Find(key, out PublishedRoot root);
        if (root.IsReleased) throw new StoreReleasedException();
        return address > 0 && root.Rows[address] is var row ? new LoadedRow(row, root.Values.Load(row)).ToRecord() : null;
    }

    /// <inheritdoc cref="IStore.TryGetWithoutView"/>
    internal bool TryGetWithoutView(ReadOnlySpan<byte> key, out KeyValueRecord? found)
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
