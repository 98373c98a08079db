using System.Text;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>Decodes a request and its outcome, and passes both to the service, on the event loop.</summary>
/// <exception cref="InvalidDataException">Another version of the application has written them, and this one cannot read them (U1).</exception>
internal delegate CommandOutcome ResultRunner(KeptCommand ended, in ApplyContext context);

/// <summary>One type of call that a service can make.</summary>
internal sealed class CallType(string name, MessageFormat request, MessageFormat responseFormat, ResultRunner run)
    : MessageType(name, MessageRole.Call, request, responseFormat)
{
    private const int ErrorLengthMax = 1000;

    /// <summary>The longest grace period. It covers a failover and an ordinary attempt, and keeps a call from taking effect long after its deadline.</summary>
    private static readonly TimeSpan GraceMax = TimeSpan.FromMinutes(1);

    private readonly ExpiringCalls _expiringWithoutQueue = new();

    public ResultRunner Run => run;

    /// <summary>
    /// The timeout after which a call is given up, or null if it never is. Only the leader's code decides when to give up, so a new release may change this
    /// value.
    /// </summary>
    public TimeSpan? GiveUpTimeout { get; set; }

    /// <summary>
    /// The queue from this node's latest period as leader, or null if it has had none. The host sets it, and the event loop reads it.
    /// </summary>
    public CallQueue? Queue { get; set; }

    /// <summary>
    /// Returns the name that identifies a call's response among the message names. It cannot collide with one, because no message name contains a colon.
    /// </summary>
    public static string ResponseNameOf(string message) => $"{message}:answer";

    public static ServiceCommand.EndCall Failed(PendingCall call, string error) =>
        call.EndAs(CallOutcome.Failed, Encoding.UTF8.GetBytes(error[..Math.Min(error.Length, ErrorLengthMax)]));

    /// <exception cref="NotSupportedException">The response is too long, or would not deserialize to the same value on every node.</exception>
    public ServiceCommand.EndCall EndWithResponse(PendingCall call, object? given) =>
        call.EndAs(CallOutcome.Answered, ReplyFormat!.WriteKept(given, "answer", isStrict: true));

    /// <inheritdoc cref="ExpiringCalls.FindExpiring"/>
    public IEnumerable<PendingCall>[] ExpiringIn(ServiceCore service) =>
        GiveUpTimeout is null ? [] : (Queue?.Expiring ?? _expiringWithoutQueue).FindExpiring(service, Name);

    /// <summary>
    /// Returns how long it is until a call is given up: zero or less if it is due, and null if it has no deadline. A call from an earlier term gets a grace
    /// period, in which this leader can ask again for a response that its predecessor failed to record. That period starts at the call's deadline, so neither
    /// the backlog nor another leader change extends it (U12).
    /// </summary>
    /// <remarks>
    /// The cluster's elapsed time may miss any amount of real time between two terms, because it must never make a timer or a lease expire early. A
    /// deadline must not be late, however. So if the date has advanced further than the elapsed time since the call was made, the difference counts
    /// toward the deadline.
    /// </remarks>
    /// <param name="call">A pending call of this type.</param>
    /// <param name="now">The service's time.</param>
    /// <param name="service">The leader's replica.</param>
    public TimeSpan? LeftAt(PendingCall call, ServiceTime now, ServiceCore service)
    {
        if (GiveUpTimeout is not { } patience) return null;
        TimeSpan deadline = ServiceTime.After(call.MadeAt.Elapsed, patience);
        if (call.Id.Index >= service.TermStartIndex) return now.UntilPast(deadline);
        long lostMs = call.MadeAt.DateMs == 0 ? 0 : Math.Max(service.TermDateOffsetMs, call.MadeAt.DateOffsetMs) - call.MadeAt.DateOffsetMs;
        return now.UntilPast(ServiceTime.After(deadline, patience < GraceMax ? patience : GraceMax)) - TimeSpan.FromMilliseconds(lostMs);
    }
}
