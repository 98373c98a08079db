using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.Scenarios.Conditions;

/// <summary>Tests the outcome of a client's latest operation and, for a read, the value that it returned.</summary>
internal sealed record OutcomeCondition(string Text, int Client, HistoryEventType Type, string? Value) : Condition(Text)
{
    public override bool Holds(Scene scene) => scene.World.Clients[Client].Latest is { } last && OutcomeOf(last) == Type
        && (Value is null || (last.Function == ClientFunction.Read && (last.ValueRead ?? "absent") == Value));

    public override string Actual(Scene scene) => scene.World.Clients[Client].Latest switch
    {
        null => "the client has not started an operation",
        { Outcome: null } => "the operation is still in progress",
        { Outcome: nameof(HistoryEventType.Ok), Function: ClientFunction.Read } last => $"the client read {last.ValueRead ?? "absent"}",
        { } last => $"the outcome was {Outcomes.Write(OutcomeOf(last))}",
    };

    private static HistoryEventType OutcomeOf(ClientOperation operation) =>
        operation.Outcome is { } outcome ? Enum.Parse<HistoryEventType>(outcome) : HistoryEventType.Invoke;
}

/// <summary>Holds if a client has no operation in progress.</summary>
internal sealed record DoneCondition(string Text, int Client) : Condition(Text)
{
    public override bool Holds(Scene scene) => !scene.World.Clients[Client].IsBusy;

    public override string Actual(Scene scene) => scene.World.Clients[Client].Describe();
}
