namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>What one reader has worked out, and the next may use. It belongs to one store, and a restore begins a new one.</summary>
internal sealed class SharedWork
{
    public RecentEvents Events { get; } = new();

    public RecentCounts Counts { get; } = new();
}
