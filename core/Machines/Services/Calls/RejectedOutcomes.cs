using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Holds the outcomes of external calls whose proposals the log has not accepted. They are proposed (offered) again in turn, so an outcome that is
/// permanently rejected does not block the others.
/// </summary>
/// <param name="offersMax">The maximum number of proposals in progress.</param>
internal sealed class RejectedOutcomes(int offersMax)
{
    /// <summary>The total size at which no further attempt begins, because its outcome could not be kept.</summary>
    public const long BytesMax = 16 << 20;

    private const int OverheadBytes = 256;

    private static readonly TimeSpan PauseBeforeReproposal = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// The delay that each rejection adds before all further proposals. It limits rejections to a hundred per second, however many outcomes are waiting.
    /// </summary>
    private static readonly TimeSpan PausePerRejection = TimeSpan.FromMilliseconds(10);

    private readonly Queue<TriedCall> _waiting = new();
    private int _offers;
    private long _bytes;
    private TimeSpan _pausedUntil;

    public bool IsFull => _bytes >= BytesMax;

    /// <summary>The outcomes that are not currently being proposed, in the order in which they will be.</summary>
    public IEnumerable<TriedCall> Waiting => _waiting;

    /// <summary>The time at which <see cref="Next"/> returns an outcome, or null if it cannot until a proposal has ended or an outcome is rejected.</summary>
    public TimeSpan? OfferAt => _offers < offersMax && _waiting.TryPeek(out TriedCall? first) ? Later(first.Since + PauseBeforeReproposal, _pausedUntil) : null;

    /// <summary>Adds an outcome that has been rejected for the first time.</summary>
    public void Add(TriedCall tried)
    {
        _bytes += BytesOf(tried);
        _waiting.Enqueue(tried);
    }

    /// <summary>
    /// Begins proposing an outcome again, until <see cref="OnRejectedAgain"/> or <see cref="OnTaken"/> is called. Returns null if no proposal can begin now.
    /// </summary>
    public TriedCall? Next(TimeSpan now)
    {
        if (!(OfferAt <= now)) return null;
        TriedCall next = _waiting.Dequeue();
        next.Enter(CallStage.Offered, now);
        _offers++;
        return next;
    }

    public void OnRejectedAgain(TriedCall tried, TimeSpan now)
    {
        _offers--;
        _pausedUntil = Later(_pausedUntil, now) + PausePerRejection;
        _waiting.Enqueue(tried);
    }

    public void OnTaken(TriedCall tried)
    {
        (_offers, _bytes) = (_offers - 1, _bytes - BytesOf(tried));
        Invariant.Holds((_bytes == 0) == (_offers + _waiting.Count == 0), "only pending outcomes are counted (U12)", _bytes, _offers + _waiting.Count);
    }

    private static long BytesOf(TriedCall tried) => (tried.Outcome?.Body.Length ?? 0) + OverheadBytes;

    private static TimeSpan Later(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
