using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Locks;
using DEngine.Protocol.Messages;
using DEngine.StateMachines;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.DependencyInjection;

/// <summary>
/// The state machine handle that is injected into the application. It can be resolved before the engine has started, and used once the engine has started.
/// </summary>
internal sealed class HostedReplicated<TMachine>(EngineHost host, string? name, long fence = 0)
    : IReplicated<TMachine>, IBlockingReads<TMachine>, IWriteLockSender
    where TMachine : class, IStateMachine
{
    public TMachine Local => Started.Local;

    public LockSenderSettings LockSettings => ((IWriteLockSender)Started).LockSettings;

    private IReplicated<TMachine> Started => field ??= host.Engine.Parts.Machines.Of<TMachine>(name, fence);

    /// <summary>Creates the handle for the service that <paramref name="provider"/> is constructing. See <see cref="HostedClient.For"/>.</summary>
    public static IReplicated<TMachine> For(IServiceProvider provider, string? name)
    {
        EngineHost host = provider.GetRequiredService<EngineHost>();
        return new HostedReplicated<TMachine>(host, name, provider.GetService<ServiceFences>()?.For(provider)?.Number ?? 0);
    }

    public ValueTask<ReadOnlyMemory<byte>> ProposeBytesAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        Started.ProposeBytesAsync(command, cancellationToken);

    public ValueTask<IReadOnlyList<ReadOnlyMemory<byte>>> ProposeBatchAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellationToken = default) => Started.ProposeBatchAsync(commands, cancellationToken);

    public ValueTask<TResult> ReadAsync<TResult>(ReadConsistency? consistency, Func<TMachine, TResult> query, CancellationToken cancellationToken = default) =>
        Started.ReadAsync(consistency, query, cancellationToken);

    public TResult Read<TResult>(ReadConsistency? consistency, Func<TMachine, TResult> query) => ((IBlockingReads<TMachine>)Started).Read(consistency, query);

    public IAsyncEnumerable<StateMachineEvent> WatchAsync(CancellationToken cancellationToken = default) => Started.WatchAsync(cancellationToken);

    public void Send(LockRequest request, byte[]? commit, Action<Exception> onFailed) => ((IWriteLockSender)Started).Send(request, commit, onFailed);
}
