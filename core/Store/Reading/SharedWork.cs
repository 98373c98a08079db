namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Holds results that one reader has computed and others can reuse. Each instance belongs to one store, and a restore creates a new one.</summary>
internal sealed class SharedWork
{
    public RecentEvents Events { get; } = new();

    public RecentCounts Counts { get; } = new();
}
