using System.Text;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>Decodes a request and its outcome, and gives both to the service, on the loop.</summary>
/// <exception cref="InvalidDataException">Another version of the application has written them, and this one cannot read them (U1).</exception>
internal delegate CommandOutcome ResultRunner(KeptCommand ended, in ApplyContext context);

/// <summary>One type of call that a service can make.</summary>
internal sealed class CallType(string name, MessageFormat request, MessageFormat answer, ResultRunner run) : MessageType(name, MessageRole.Call, request, answer)
{
    private const int ErrorLengthMax = 1000;

    public ResultRunner Run => run;

    /// <summary>The leader's code decides when a call is given up, so a release may change this. Null: never.</summary>
    public TimeSpan? Patience { get; set; }

    /// <summary>Without a handler no attempt could find an earlier leader's outcome, so every call expires. The host sets it before the node starts.</summary>
    public bool HasHandler { get; set; }

    /// <summary>Of this node's newest tenure; null: it has had none. The host sets it, and the loop reads it.</summary>
    public CallQueue? Queue { get; set; }

    /// <summary>Stands for its answer among the names of messages, none of which has a colon.</summary>
    public static string AnswerNameOf(string message) => $"{message}:answer";

    public static ServiceCommand.EndCall Failed(PendingCall call, string error) =>
        call.EndAs(CallOutcome.Failed, Encoding.UTF8.GetBytes(error[..Math.Min(error.Length, ErrorLengthMax)]));

    /// <exception cref="NotSupportedException">The answer is too long, or would not come back the same on every node.</exception>
    public ServiceCommand.EndCall Answered(PendingCall call, object? given) => call.EndAs(CallOutcome.Answered, Answer!.WriteKept(given, "answer", isStrict: true));

    /// <summary>The pending calls that the leader may give up when their time is over, oldest first.</summary>
    public IEnumerable<PendingCall> ExpiringIn(ServiceCore service)
    {
        if (Patience is null) return [];
        if (!HasHandler) return service.Applied.PendingCalls.Of(Name);
        ExpiringCalls expiring = Queue?.Expiring is { } known && known.TermStartIndex == service.TermStartIndex ? known : ExpiringCalls.At(service.TermStartIndex);
        return expiring.Among(service.Applied.PendingCalls, Name);
    }

    /// <summary>How long until a call is given up; zero or less: it is due. Null: never.</summary>
    public TimeSpan? LeftAt(PendingCall call, ServiceTime now) => Patience is { } patience ? now.UntilPast(ServiceTime.After(call.MadeAt.Elapsed, patience)) : null;
}
