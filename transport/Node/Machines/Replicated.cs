using System.Diagnostics.CodeAnalysis;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Locks;
using DEngine.Events;
using DEngine.Network.Requests;
using DEngine.Network.Service;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Threads;

namespace DEngine.StateMachines;

internal sealed class Replicated<TMachine>(
    StoreService service, MachineReader reader, MigrationWait migrations, HostedMachine hosted, RequestContext context,
    LockSenderSettings settings) : IReplicated<TMachine>, IBlockingReads<TMachine>, IWriteLockSender
    where TMachine : class, IStateMachine
{
    private readonly ReplyForm<ReadOnlyMemory<byte>> _reply = new MachineReplies(hosted).Form;
    private readonly BatchProposer _batches = new(service, hosted, context, settings.CommandBytesMax);
    private readonly Action? _onCall = hosted.Machine is IDatabaseStateMachine ? service.Loop.Databases.OnCallOf(hosted.Name) : null;

    public TMachine Local => (TMachine)hosted.Machine;

    public LockSenderSettings LockSettings => settings;

    public ValueTask<ReadOnlyMemory<byte>> ProposeBytesAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        if (command.Length > settings.CommandBytesMax)
        {
            return Call.Failed<ReadOnlyMemory<byte>>(new InvalidRequestException($"The command is too large: it has {command.Length} bytes, "
                + $"and at most {settings.CommandBytesMax} are allowed (raft.limits.max_value_bytes).", ErrorCodes.TooLarge));
        }

        _onCall?.Invoke();
        CommandBuffer buffer = WithPrefix(command.Span);
        ReplyForm<ReadOnlyMemory<byte>> form = HandlerFlow.Machine is { } sender ? _reply with { Sender = sender } : _reply;
        if (DatabaseCommand.IsMigration(command.Span) && hosted.Machine is IDatabaseStateMachine)
            return migrations.ExecuteAsync(context, buffer, form, migrations.NewDeadline(), cancellationToken);
        return service.ExecuteAsync(context, buffer, form, cancellationToken);
    }

    public ValueTask<IReadOnlyList<ReadOnlyMemory<byte>>> ProposeBatchAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellationToken = default)
    {
        _onCall?.Invoke();
        return _batches.ProposeAsync(commands, cancellationToken);
    }

    public ValueTask<TResult> ReadAsync<TResult>(ReadConsistency? consistency, Func<TMachine, TResult> query, CancellationToken cancellationToken = default) =>
        ReadAsync(consistency, query, blocks: false, cancellationToken);

    public TResult Read<TResult>(ReadConsistency? consistency, Func<TMachine, TResult> query) =>
        ReadAsync(consistency, query, blocks: true, CancellationToken.None).AsTask().GetAwaiter().GetResult();

    public IAsyncEnumerable<StateMachineEvent> WatchAsync(CancellationToken cancellationToken = default) => hosted.Watch(cancellationToken);

    public void Send(LockRequest request, byte[]? commit, Action<Exception> onFailed) => _ = SendAsync(request, commit, onFailed);

    private CommandBuffer WithPrefix(ReadOnlySpan<byte> command)
    {
        var buffer = new CommandBuffer(hosted.Prefix.Length + command.Length);
        hosted.Prefix.CopyTo(buffer.Span);
        command.CopyTo(buffer.Span[hosted.Prefix.Length..]);
        return buffer;
    }

    [SuppressMessage("Design", "CA1031", Justification = "The callers that wait for the entry get the exception.")]
    private async Call<bool> SendAsync(LockRequest request, byte[]? commit, Action<Exception> onFailed)
    {
        _onCall?.Invoke();
        try
        {
            if (commit is not null)
            {
                _ = await service.ExecuteAsync(context, WithPrefix(commit), _reply with { IsUntraced = true }, CancellationToken.None).ConfigureAwait(false);
                return true;
            }

            CommandBuffer control = CommandBuffer.Copy(new MachineControl.UseLock(hosted.Name, request).ToBytes());
            var form = new ReplyForm<bool>(static _ => true) { Machine = hosted.Name, IsUntraced = true };
            return await service.ExecuteAsync(RequestContext.Internal, control, form, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            onFailed(failure);
            return false;
        }
    }

    private async ValueTask<TResult> ReadAsync<TResult>(
        ReadConsistency? consistency, Func<TMachine, TResult> query, bool blocks, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(query);
        _onCall?.Invoke();
        (TimeSpan startedAt, Exception? failure) = (service.Now, null);
        try
        {
            ReadConsistency level = service.Reads.Of(consistency);
            Call<bool> confirmation = service.ConfirmAsync(level, cancellationToken);
            _ = blocks ? confirmation.SleepUntilCompleted() : await confirmation.ContinueDirectly();
            if (level != ReadConsistency.Eventual) await reader.WaitForBacklogAsync(hosted, hasTimeout: true, blocks, cancellationToken).ConfigureAwait(false);
            return await reader.ReadPublishedAsync(hosted, () => query(Local), cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error) when (error is DEngineException or OperationCanceledException)
        {
            failure = error;
            throw;
        }
        finally
        {
            service.Count(context, StoreMethods.Embedded.MachineQuery, failure, startedAt);
        }
    }
}
