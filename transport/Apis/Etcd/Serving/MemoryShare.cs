using DEngine.Network.Limits;

namespace DEngine.Etcd.Serving;

/// <summary>
/// What one call holds of a budget. HTTP/2 has no least rate for a single stream, so a call that holds memory for long while others lack it is reset.
/// </summary>
/// <param name="budgetOf">Is asked whenever the call begins to hold room.</param>
/// <param name="context">The call.</param>
internal sealed class MemoryShare(Func<HttpContext, ByteBudget> budgetOf, HttpContext context) : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RoomInterval = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private ByteBudget? _budget;
    private long _held;
    private long _refusalsSeen;
    private Timer? _timer;

    /// <summary>Changes what the call holds. Less is always granted.</summary>
    public bool TryHold(long bytes)
    {
        if (_held == 0 && bytes <= ByteBudget.FreeBytes) return true;
        lock (_gate)
        {
            ByteBudget budget = _held > 0 ? _budget! : _budget = budgetOf(context);
            bool isHeld = budget.TryHold(ref _held, bytes);
            if (_held > 0)
            {
                if (_timer is null) (_refusalsSeen, _timer) = (budget.Refusals, new Timer(_ => ResetIfOthersLack(), null, Patience, Patience));
                return isHeld;
            }

            _timer?.Dispose();
            _timer = null;
            return isHeld;
        }
    }

    /// <summary>Waits for room. Only for a call that holds nothing: two that hold a part would wait for each other.</summary>
    public async ValueTask HoldAsync(long bytes, CancellationToken cancellationToken)
    {
        while (!TryHold(bytes)) await Task.Delay(RoomInterval, cancellationToken).ConfigureAwait(false);
    }

    public void Dispose() => TryHold(0);

    /// <summary>Under the gate, because the context serves another call as soon as this one has let go.</summary>
    private void ResetIfOthersLack()
    {
        lock (_gate)
        {
            if (_held > 0 && _budget!.Refusals != _refusalsSeen) context.Abort();
        }
    }
}
