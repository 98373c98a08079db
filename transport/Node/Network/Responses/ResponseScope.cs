using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Responses;

/// <summary>
/// Holds the resources of one response until it has been sent: the memory that it has borrowed for its entries, and the read view for the pages of
/// results whose entries are still in the store. A query opens that view once, and every <see cref="StoredList"/> of the response reads from it.
/// Thread-safe, because a request may end while another thread is still reading for it.
/// </summary>
/// <param name="service">The node's request service.</param>
/// <param name="pool">The front end's memory pool.</param>
/// <param name="isOneFrame">Whether the response is a single native frame. Such a response is built whole anyway, so it may borrow more than one piece.</param>
internal sealed class ResponseScope(StoreService service, ResponseMemoryPool pool, bool isOneFrame = false) : IResponseMemory, IDisposable
{
    private readonly Lock _gate = new();
    private readonly ResponseMemoryLoan _loan = new(pool.Lender, isOneFrame ? long.MaxValue : ResponseMemoryPool.PieceBytesMax);
    private StoreView? _view;
    private bool _hasEnded;

    public StoreService Service => service;

    public ResponseMemoryPool Pool => pool;

    public bool IsOneFrame => isOneFrame;

    /// <summary>Whether the scope holds no shared memory and no read view.</summary>
    public bool IsFree => !_loan.IsBorrowed && _view is null;

    public bool TryHold(long bytes)
    {
        lock (_gate) return !_hasEnded && _loan.TryHold(bytes);
    }

    /// <summary>Executes a query on the newest state, replacing any earlier response. The view stays open if a page is unread.</summary>
    /// <exception cref="ObjectDisposedException">The store has been closed.</exception>
    /// <exception cref="IOException">A value cannot be read.</exception>
    public StoreResponse Execute(StoreQuery query)
    {
        Clear();
        StoreQuery own = query.Memory == this ? query : query with { Memory = this };
        StoreResponse response;
        while (!Open(ViewOptions.None).TryRead(root => QueryReader.Execute(root, own), out response))
        {
            // The view has been revoked before its first read.
        }

        if (!response.HasUnread) CloseView();
        return response;
    }

    /// <summary>Returns the response's view. If there is none, or it has been revoked, opens a view of the newest state.</summary>
    /// <exception cref="OperationCanceledException">The request has ended.</exception>
    public StoreView Open(ViewOptions options)
    {
        lock (_gate)
        {
            if (_hasEnded) throw new OperationCanceledException("The request has ended.");
            if (_view is { IsReleased: false }) return _view;
            try
            {
                return _view = (service.Store ?? throw RequestErrors.NoStore()).Open(options | ViewOptions.Revocable);
            }
            catch (StoreReleasedException released)
            {
                throw RequestErrors.OfUnavailableStore(released);
            }
        }
    }

    /// <summary>Releases everything, so that the scope can be used for another response.</summary>
    public void Clear()
    {
        lock (_gate)
        {
            _loan.Repay();
            CloseView();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _hasEnded = true;
            Clear();
        }
    }

    private void CloseView()
    {
        lock (_gate)
        {
            _view?.Dispose();
            _view = null;
        }
    }
}
