using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>What a <see cref="StoreView"/> is opened for.</summary>
[Flags]
internal enum ViewOptions
{
    None = 0,

    /// <summary>Its reader looks only at the list of changes, which spares the writer its copies of the trees' paths.</summary>
    WithoutTrees = 1,

    /// <summary>Its reader waits for a client, and can go on without it. So the <see cref="ViewBudget"/> may revoke it.</summary>
    Revocable = 2,
}

/// <summary>
/// The one way to read the store for longer than a lookup in memory. Every version that its root shows, in the trees and in history, can be read until the view is
/// closed (K7). Its reference keeps the slabs from the garbage collector, and its place among the <see cref="OpenViews"/> keeps the values on disk. Any thread.
/// </summary>
internal sealed class StoreView : IDisposable
{
    private readonly OpenViews _views;
    private volatile PublishedRoot? _root;

    /// <summary>One for the owner until it disposes of the view or loses it, and one for each read under way. At 0 the view is closed for good.</summary>
    private int _users = 1;

    private int _isGivenUp;
    private volatile bool _hasBeenRead = true;

    internal StoreView(OpenViews views, long number, ViewOptions options) => (_views, Number, Options, RetiredDiskBytes) = (views, number, options, views.RetiredDiskBytes);

    /// <summary>Views are numbered in the order in which they are opened.</summary>
    public long Number { get; }

    public ViewOptions Options { get; }

    /// <summary>The <see cref="OpenViews.RetiredDiskBytes"/> when it was opened.</summary>
    public long RetiredDiskBytes { get; }

    /// <summary>For the owner of a view that cannot be revoked. Any other uses <see cref="TryRead{TResult}"/>.</summary>
    public PublishedRoot Root
    {
        get
        {
            PublishedRoot? root = _root;
            Invariant.Holds(root is not null && (Options & ViewOptions.Revocable) == 0, "a view is read while it is open (K7)");
            return root;
        }
    }

    /// <summary>For the bookkeeping. Null: the view is just being opened, or is closed.</summary>
    public PublishedRoot? RootIfOpen => _root;

    /// <summary>It is revoked or disposed of. It closes as soon as no read is under way.</summary>
    public bool IsGivenUp => Volatile.Read(ref _isGivenUp) != 0;

    /// <summary>When the <see cref="ViewBudget"/> last found that it had been read.</summary>
    public TimeSpan LastReadAt { get; private set; }

    /// <summary>Once, by whoever opens it.</summary>
    public void Attach(PublishedRoot root)
    {
        Invariant.Holds(_root is null && ((Options & ViewOptions.WithoutTrees) != 0 || root.IsHeld), "a view has one root, whose trees are held (R6)");
        _root = root;
    }

    /// <summary>The loop's thread.</summary>
    public void NoteReads(TimeSpan now)
    {
        if (_hasBeenRead) (_hasBeenRead, LastReadAt) = (false, now);
    }

    /// <summary>Runs a read, which a revocation does not disturb.</summary>
    /// <returns>False: the view has been revoked, and nothing was read.</returns>
    public bool TryRead<TResult>(Func<PublishedRoot, TResult> read, out TResult result) => TryRead<NoSteps, TResult>(read, out result);

    /// <summary>Also revokes it. Any thread, any number of times.</summary>
    public void Dispose() => GiveUp<NoSteps>();

#pragma warning disable RS0030 // The loop revokes a view that another thread may be reading.
    /// <inheritdoc cref="TryRead{TResult}"/>
    public bool TryRead<TSteps, TResult>(Func<PublishedRoot, TResult> read, out TResult result)
        where TSteps : struct, ISteps
    {
        for (int users; !IsGivenUp && (users = Volatile.Read(ref _users)) > 0;)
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
    public void GiveUp<TSteps>()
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
