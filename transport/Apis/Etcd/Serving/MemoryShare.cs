using DEngine.Network.Limits;

namespace DEngine.Etcd.Serving;

/// <summary>
/// The memory that one call has reserved from a budget. HTTP/2 has no minimum data rate for a single stream, so a call is reset if it holds memory for a long
/// time while others are denied it.
/// </summary>
/// <param name="budgetOf">Selects the budget. It is called whenever the call begins to hold memory.</param>
/// <param name="context">The call.</param>
internal sealed class MemoryShare(Func<HttpContext, ByteBudget> budgetOf, HttpContext context) : IDisposable
{
    private static readonly TimeSpan HoldCheckInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan CapacityPollInterval = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private ByteBudget? _budget;
    private long _held;
    private long _rejectionsSeen;
    private Timer? _timer;

    /// <summary>Changes the call's reservation to <paramref name="bytes"/>. A reduction always succeeds.</summary>
    public bool TryHold(long bytes)
    {
        if (_held == 0 && bytes <= ByteBudget.FreeBytes) return true;
        lock (_gate)
        {
            ByteBudget budget = _held > 0 ? _budget! : _budget = budgetOf(context);
            bool isHeld = budget.TryHold(ref _held, bytes);
            if (_held > 0)
            {
                if (_timer is null)
                    (_rejectionsSeen, _timer) = (budget.Rejections, new Timer(_ => ResetIfBudgetExhausted(), null, HoldCheckInterval, HoldCheckInterval));
                return isHeld;
            }

            _timer?.Dispose();
            _timer = null;
            return isHeld;
        }
    }

    /// <summary>
    /// Waits until the memory can be reserved. Use it only for a call that holds nothing, because two calls that each hold a part could deadlock.
    /// </summary>
    public async ValueTask HoldAsync(long bytes, CancellationToken cancellationToken)
    {
        while (!TryHold(bytes)) await Task.Delay(CapacityPollInterval, cancellationToken).ConfigureAwait(false);
    }

    public void Dispose() => TryHold(0);

    /// <summary>
    /// Resets the call if the budget has rejected a reservation since the call began to hold memory. It holds the lock, because the context serves another call
    /// as soon as this one has released its memory.
    /// </summary>
    private void ResetIfBudgetExhausted()
    {
        lock (_gate)
        {
            if (_held > 0 && _budget!.Rejections != _rejectionsSeen) context.Abort();
        }
    }
}
