using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Engine.Texts;
using DEngine.Protocol.Primitives;

namespace DEngine.StateMachines;

/// <summary>A replica's recent commands at one instant.</summary>
/// <param name="Commands">The commands, oldest first.</param>
/// <param name="Problem">See <see cref="StateMachineStatus.Problem"/>.</param>
internal sealed record RecentLog(IReadOnlyList<StateMachineCommand> Commands, string? Problem)
{
    /// <summary>Captures a replica's recent commands. Call it only on the event loop.</summary>
    public static RecentLog Of(Replica replica) =>
        new(new PrintableList<StateMachineCommand>(replica.Recent.ToArray().Select(command => Describe(command, replica.Fault))), replica.Outage);

    private static StateMachineCommand Describe(RecentCommand command, MachineFault? fault) => new()
    {
        Index = command.Index,
        Date = command.DateMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(command.DateMs),
        Caller = command.Caller,
        Kind = command.Kind switch
        {
            RecentKind.Command => StateMachineCommandKind.Command,
            RecentKind.Timer => StateMachineCommandKind.Timer,
            RecentKind.Version => StateMachineCommandKind.Version,
            RecentKind.CallResult => StateMachineCommandKind.CallResult,
            _ => throw new InvariantViolationException($"unknown kind {command.Kind}"),
        },
        Message = command.Message is "" ? null : command.Message,
        Key = command.Key.Length == 0 ? null : Copy(command.Key).ToString(),
        Command = command.Kind == RecentKind.Version ? null : Copy(command.Command),
        Outcome = command.Outcome switch
        {
            RecentOutcome.Applied => StateMachineCommandOutcome.Applied,
            RecentOutcome.Failed => StateMachineCommandOutcome.Failed,
            RecentOutcome.Halted => StateMachineCommandOutcome.Halted,
            RecentOutcome.Skipped => StateMachineCommandOutcome.Skipped,
            _ => throw new InvariantViolationException($"unknown outcome {command.Outcome}"),
        },
        Reply = command is { Outcome: RecentOutcome.Applied, Reply.Length: > 0 } ? Copy(command.Reply) : null,
        Failure = command.Outcome == RecentOutcome.Failed ? Copy(command.Reply).ToString()
            : command.Outcome == RecentOutcome.Halted && fault?.Index == command.Index ? fault.Cause
            : null,
    };

    private static ByteExcerpt Copy(Excerpt excerpt) => new(excerpt.Start, excerpt.Length);
}
