using DEngine.Core.StateMachine;
using DEngine.Protocol.Messages;

namespace DEngine.DependencyInjection;

/// <summary>The handle that is injected: may be resolved before the engine has started, and is of use from then on.</summary>
internal sealed class HostedReplicated<TMachine>(EngineHost host, string? name) : IReplicated<TMachine>
    where TMachine : class, IStateMachine
{
    public TMachine Local => Started.Local;

    private IReplicated<TMachine> Started => field ??= host.Engine.StateMachine<TMachine>(name);

    public ValueTask<ReadOnlyMemory<byte>> ProposeBytesAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        Started.ProposeBytesAsync(command, cancellationToken);

    public ValueTask<TResult> ReadAsync<TResult>(ReadConsistency? consistency, Func<TMachine, TResult> query, CancellationToken cancellationToken = default) =>
        Started.ReadAsync(consistency, query, cancellationToken);

    public IAsyncEnumerable<StateMachineEvent> WatchAsync(CancellationToken cancellationToken = default) => Started.WatchAsync(cancellationToken);
}
