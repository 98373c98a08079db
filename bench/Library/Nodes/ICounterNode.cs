namespace DEngine.Bench.Library.Nodes;

/// <summary>A Raft node whose state is the number of commands that it has applied. Disposing of it stops the node.</summary>
internal interface ICounterNode : IAsyncDisposable
{
    const int CommandBytes = 128;

    bool IsLeader { get; }

    long Applied { get; }

    /// <summary>Proposes one command or batch at a time, until the caller's turn is over.</summary>
    Task ProposeAsync(TimedCaller caller);

    /// <summary>Tries to make the first node the leader. It may have no effect, so check and call it again.</summary>
    Task HandOverAsync();
}
