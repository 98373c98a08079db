using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Specifies how a <see cref="StoreView"/> will be used.</summary>
[Flags]
internal enum ViewOptions
{
    None = 0,

    /// <summary>The reader uses only the list of changes, so the writer does not have to copy tree paths for it.</summary>
    WithoutTrees = 1,

    /// <summary>The reader waits for a client, and can continue without this view, so the <see cref="ViewBudget"/> may revoke the view.</summary>
    Revocable = 2,
}

/// <summary>
/// A read view, which is required for any read that lasts longer than an in-memory lookup. Every version in its root, in the trees and in the history, can be
/// read until the view is closed (K7). The view's reference to the root keeps the slabs alive, and its registration in <see cref="OpenViews"/> keeps the values
/// on disk. Thread-safe.
/// </summary>
internal sealed class StoreView : IDisposable
{
    private readonly OpenViews _views;
    private volatile PublishedRoot? _root;

    /// <summary>
    /// The reference count: one for the owner until the view is disposed of or revoked, and one for each read in progress. At 0, the view is permanently
    /// closed.
    /// </summary>
    private int _users = 1;

    private int _isGivenUp;
    private volatile bool _hasBeenRead = true;

    internal StoreView(OpenViews views, long number, ViewOptions options) =>
        (_views, Number, Options, RetiredDiskBytes) = (views, number, options, views.RetiredDiskBytes);

    /// <summary>Views are numbered in the order in which they are opened.</summary>
    public long Number { get; }

    public ViewOptions Options { get; }

    /// <summary>The value of <see cref="OpenViews.RetiredDiskBytes"/> when the view was opened.</summary>
    public long RetiredDiskBytes { get; }

    /// <summary>The root, for the owner of a view that cannot be revoked. For a revocable view, use <see cref="TryRead{TResult}"/>.</summary>
    public PublishedRoot Root
    {
        get
        {
            PublishedRoot? root = _root;
            Invariant.Holds(root is not null && (Options & ViewOptions.Revocable) == 0, "a view is read only while it is open (K7)");
            return root;
        }
    }

    /// <summary>The root, for accounting, or null if the view is still being opened or has been closed.</summary>
    public PublishedRoot? RootIfOpen => _root;

    /// <summary>Whether the view has been revoked or disposed of. It then closes as soon as no read is in progress.</summary>
    public bool IsReleased => Volatile.Read(ref _isGivenUp) != 0;

    /// <summary>The time at which the <see cref="ViewBudget"/> last noticed that the view had been read.</summary>
    public TimeSpan LastReadAt { get; private set; }

    /// <summary>Sets the view's root. The code that opens the view calls this exactly once.</summary>
    public void Attach(PublishedRoot root)
    {
        Invariant.Holds(_root is null && ((Options & ViewOptions.WithoutTrees) != 0 || root.IsHeld), "a view has one root, whose trees are held (R6)");
        _root = root;
    }

    /// <summary>Updates <see cref="LastReadAt"/> if the view has been read since the last call. Call it only on the event loop.</summary>
    public void NoteReads(TimeSpan now)
    {
        if (_hasBeenRead) (_hasBeenRead, LastReadAt) = (false, now);
    }

    /// <summary>Runs a read. A revocation does not affect a read that is in progress.</summary>
    /// <returns>False if the view has been revoked, in which case nothing was read.</returns>
    public bool TryRead<TResult>(Func<PublishedRoot, TResult> read, out TResult result) => TryRead<NoSteps, TResult>(read, out result);

    /// <summary>Closes or revokes the view. Thread-safe and idempotent.</summary>
    public void Dispose() => Release<NoSteps>();

#pragma warning disable RS0030 // The loop revokes a view that another thread may be reading.
    /// <inheritdoc cref="TryRead{TResult}"/>
    public bool TryRead<TSteps, TResult>(Func<PublishedRoot, TResult> read, out TResult result)
        where TSteps : struct, ISteps
    {
        for (int users; !IsReleased && (users = Volatile.Read(ref _users)) > 0;)
        {
            TSteps.Step();
            if (Interlocked.CompareExchange(ref _users, users + 1, users) != users) continue;
            try
            {
                _hasBeenRead = true;
                result = read(_root!);
                return true;
            }
            finally
            {
                Leave<TSteps>();
            }
        }

        result = default!;
        return false;
    }

    /// <inheritdoc cref="Dispose"/>
    public void Release<TSteps>()
        where TSteps : struct, ISteps
    {
        TSteps.Step();
        if (Interlocked.Exchange(ref _isGivenUp, 1) == 0) Leave<TSteps>();
    }

    private void Leave<TSteps>()
        where TSteps : struct, ISteps
    {
        TSteps.Step();
        int users = Interlocked.Decrement(ref _users);
        Invariant.Holds(users >= 0, "a view is closed once (K7)");
        if (users > 0) return;
        TSteps.Step();
        _root = null;
        _views.Remove(this);
    }
#pragma warning restore RS0030
}
