using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Services;

/// <summary>The outcomes that the log has not taken. They are offered again by turns, so an outcome that is refused for good holds up no other.</summary>
/// <param name="offersMax">So many offers may be under way.</param>
internal sealed class RefusedOutcomes(int offersMax)
{
    /// <summary>At this size no further attempt begins, because its outcome could not be kept.</summary>
    public const long BytesMax = 16 << 20;

    private const int OverheadBytes = 256;

    private static readonly TimeSpan PauseOfOutcome = TimeSpan.FromMilliseconds(250);

    /// <summary>Each refusal delays all further offers by so much. So the log refuses a hundred a second, however many outcomes wait.</summary>
    private static readonly TimeSpan PausePerRefusal = TimeSpan.FromMilliseconds(10);

    private readonly Queue<TriedCall> _waiting = new();
    private int _offers;
    private long _bytes;
    private TimeSpan _pausedUntil;

    public bool IsFull => _bytes >= BytesMax;

    /// <summary>Those that are not being offered, in the order of their next offers.</summary>
    public IEnumerable<TriedCall> Waiting => _waiting;

    /// <summary>When <see cref="Next"/> has an outcome; null: not before an offer has ended, or an outcome is refused.</summary>
    public TimeSpan? OfferAt => _offers < offersMax && _waiting.TryPeek(out TriedCall? first) ? Later(first.Since + PauseOfOutcome, _pausedUntil) : null;

    /// <summary>An outcome has been refused for the first time.</summary>
    public void Add(TriedCall tried)
    {
        _bytes += BytesOf(tried);
        _waiting.Enqueue(tried);
    }

    /// <summary>Begins an offer, which lasts until <see cref="OnRefusedAgain"/> or <see cref="OnTaken"/>. Null: none can begin now.</summary>
    public TriedCall? Next(TimeSpan now)
    {
        if (!(OfferAt <= now)) return null;
        TriedCall next = _waiting.Dequeue();
        next.Enter(CallStage.Offered, now);
        _offers++;
        return next;
    }

    public void OnRefusedAgain(TriedCall tried, TimeSpan now)
    {
        _offers--;
        _pausedUntil = Later(_pausedUntil, now) + PausePerRefusal;
        _waiting.Enqueue(tried);
    }

    public void OnTaken(TriedCall tried)
    {
        (_offers, _bytes) = (_offers - 1, _bytes - BytesOf(tried));
        Invariant.Holds((_bytes == 0) == (_offers + _waiting.Count == 0), "only outcomes that wait are counted (U12)", _bytes, _offers + _waiting.Count);
    }

    private static long BytesOf(TriedCall tried) => (tried.Outcome?.Body.Length ?? 0) + OverheadBytes;

    private static TimeSpan Later(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
