using System.ComponentModel;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <summary>How one try of a request ended.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum TryEnd : byte
{
    /// <summary>An answer that is final, good or bad.</summary>
    Answered = 0,

    /// <summary>A refusal that promises that nothing was done, and that may go away.</summary>
    Refused = 1,

    /// <summary>The endpoint was not reached: nothing was sent.</summary>
    NotSent = 2,

    /// <summary>Sent, and no answer: the connection broke, or the time was over.</summary>
    Broken = 3,
}

/// <summary>What comes after a try.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum TryStep : byte
{
    /// <summary>The answer is the result.</summary>
    Done = 0,

    /// <summary>Try again, at once.</summary>
    Again = 1,

    /// <summary>Try again after the pause: every endpoint has had its turn.</summary>
    AgainLater = 2,

    /// <summary>The request may have been carried out: read the present state before repeating it.</summary>
    Unknown = 3,
}

/// <summary>
/// One request without a session, as the command line makes it over HTTP: which endpoint is asked, and whether it is repeated. What changes something is only
/// repeated while it is certain that it has not been done: nothing but a session can tell a repeat from a second request. Pure.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RequestTries
{
    private const int DoublingsMax = 4;

    private static readonly TimeSpan SignOfLifeMax = TimeSpan.FromSeconds(1);

    private readonly int _endpoints;
    private readonly bool _changes;
    private readonly TimeSpan _deadline;
    private int _turn;

    /// <param name="endpoints">How many there are; at least one.</param>
    /// <param name="changes">Whether the request changes anything.</param>
    /// <param name="first">Which one is asked first, by place.</param>
    /// <param name="deadline">No try begins from then on.</param>
    public RequestTries(int endpoints, bool changes, int first, TimeSpan deadline)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(endpoints, 1);
        _endpoints = endpoints;
        _changes = changes;
        _turn = first;
        First = first;
        _deadline = deadline;
    }

    private int First { get; }

    /// <summary>The endpoint that is asked next, unless an answer has named another; by place.</summary>
    public int Endpoint => _turn % _endpoints;

    /// <summary>Whether another try may begin.</summary>
    public bool MayBegin(TimeSpan now) => now < _deadline;

    /// <summary>
    /// How long to wait for a sign of life of the endpoints before anything is sent: one that hangs must leave time to ask another. It doubles with each
    /// round, for the way may be slow.
    /// </summary>
    public TimeSpan PatienceWith(TimeSpan now)
    {
        TimeSpan share = (_deadline - now) / 2;
        TimeSpan most = SignOfLifeMax * (1 << Math.Min((_turn - First) / _endpoints, DoublingsMax));
        return share < most ? share : most;
    }

    /// <summary>Decides what comes after a try.</summary>
    /// <param name="end">How it ended.</param>
    /// <param name="namesAnother">The answer has named the node to ask: no pause before that.</param>
    public TryStep After(TryEnd end, bool namesAnother = false)
    {
        switch (end)
        {
            case TryEnd.Answered:
                return TryStep.Done;
            case TryEnd.Broken when _changes:
                return TryStep.Unknown;
            case TryEnd.Refused or TryEnd.NotSent or TryEnd.Broken:
                _turn++;
                bool isRoundOver = (_turn - First) % _endpoints == 0;
                return isRoundOver && !namesAnother ? TryStep.AgainLater : TryStep.Again;
            default:
                throw new InvariantViolationException($"unknown end of a try {end}");
        }
    }
}
