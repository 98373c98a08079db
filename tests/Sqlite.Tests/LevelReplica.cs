using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;

namespace DEngine.Sqlite.Tests;

/// <summary>Sends commands to one replica without a cluster, in log entries of a given feature level.</summary>
internal sealed class LevelReplica(ReplicatedDatabase database, FeatureLevel level) : IDisposable
{
    private long _index;

    public TReply Send<TReply>(ICommand<TReply> command)
    {
        byte[] reply = Apply(database.Commands.Write(command));
        return Reply.ReadRejection(reply) is { } rejection
            ? throw rejection.ToException(database.Runner.Failures.Find(rejection.Index))
            : database.Commands.ReadReply<TReply>(Reply.ResultOf(reply).Span);
    }

    public byte[] Apply(byte[] command)
    {
        var reply = new ArrayBufferWriter<byte>();
        var context = new ApplyContext(++_index) { Version = 1, Level = level, UtcNow = DateTimeOffset.UnixEpoch.AddYears(61) };
        ((IStateMachine)database).Apply(context, command, reply);
        return reply.WrittenSpan.ToArray();
    }

    public void Dispose() => ((IDisposable)database).Dispose();
}
