using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <summary>Specifies how one attempt of a request ended.</summary>
internal enum AttemptEnd : byte
{
    /// <summary>The attempt got a final response, which may be a success or an error.</summary>
    Answered = 0,

    /// <summary>The attempt was rejected for a reason that may be transient, and is guaranteed to have had no effect.</summary>
    Refused = 1,

    /// <summary>The endpoint could not be reached, so nothing was sent.</summary>
    NotSent = 2,

    /// <summary>The attempt was sent but got no response, because the connection broke or the time ran out.</summary>
    Broken = 3,
}

/// <summary>Specifies what to do after an attempt.</summary>
internal enum AttemptStep : byte
{
    /// <summary>The response is the result.</summary>
    Done = 0,

    /// <summary>Retry immediately.</summary>
    Again = 1,

    /// <summary>Retry after a pause, because every endpoint has been tried.</summary>
    AgainLater = 2,

    /// <summary>The request may have been executed. Read the current state before retrying it.</summary>
    Unknown = 3,
}

/// <summary>
/// Decides which endpoint to use, and whether to retry, for one request without a session, such as the CLI sends over HTTP. A request that changes something is
/// retried only while it is certain that it has not been executed, because only a session can distinguish a retry from a second request. The class is pure.
/// </summary>
internal sealed class RequestAttempts
{
    private const int DoublingsMax = 4;

    private static readonly TimeSpan LivenessTimeoutMax = TimeSpan.FromSeconds(1);

    private readonly int _endpoints;
    private readonly bool _changes;
    private readonly TimeSpan _deadline;
    private int _turn;

    /// <param name="endpoints">The number of endpoints, at least 1.</param>
    /// <param name="changes">Whether the request changes anything.</param>
    /// <param name="first">The index of the endpoint to try first.</param>
    /// <param name="deadline">The time from which no further attempt begins.</param>
    public RequestAttempts(int endpoints, bool changes, int first, TimeSpan deadline)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(endpoints, 1);
        _endpoints = endpoints;
        _changes = changes;
        _turn = first;
        First = first;
        _deadline = deadline;
    }

    private int First { get; }

    /// <summary>Gets the index of the endpoint to try next, unless a response has redirected to another.</summary>
    public int Endpoint => _turn % _endpoints;

    /// <summary>Returns true if another attempt may begin.</summary>
    public bool MayBegin(TimeSpan now) => now < _deadline;

    /// <summary>
    /// Returns how long to wait for an endpoint to respond before anything is sent, so that a hung endpoint leaves time to try another. The limit doubles with
    /// each round, because the network may be slow.
    /// </summary>
    public TimeSpan PatienceWith(TimeSpan now)
    {
        TimeSpan share = (_deadline - now) / 2;
        TimeSpan most = LivenessTimeoutMax * (1 << Math.Min((_turn - First) / _endpoints, DoublingsMax));
        return share < most ? share : most;
    }

    /// <summary>Returns what to do after an attempt.</summary>
    /// <param name="end">How the attempt ended.</param>
    /// <param name="namesAnother">True if the response redirected to another node, which is then tried without a pause.</param>
    public AttemptStep After(AttemptEnd end, bool namesAnother = false)
    {
        switch (end)
        {
            case AttemptEnd.Answered:
                return AttemptStep.Done;
            case AttemptEnd.Broken when _changes:
                return AttemptStep.Unknown;
            case AttemptEnd.Refused or AttemptEnd.NotSent or AttemptEnd.Broken:
                _turn++;
                bool isRoundOver = (_turn - First) % _endpoints == 0;
                return isRoundOver && !namesAnother ? AttemptStep.AgainLater : AttemptStep.Again;
            default:
                throw new InvariantViolationException($"unknown outcome of an attempt {end}");
        }
    }
}
