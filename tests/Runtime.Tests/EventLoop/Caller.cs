using System.Collections.Concurrent;
using DEngine.Core.EventLoop;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;

namespace DEngine.Runtime.Tests.EventLoop;

/// <summary>Receives every kind of response, and records it.</summary>
internal sealed class Caller : ICommandReceiver, IOperationReceiver, IReadReceiver, IFlushable
{
    public ConcurrentQueue<string> Received { get; } = new();

    public ulong Token { get; set; }

    /// <summary>The loop that is asked to flush this caller after each response to a command, as a connection does.</summary>
    public NodeLoop? Flusher { get; init; }

    public void OnCommandResult(ulong id, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply)
    {
        Received.Enqueue($"command {id} {status}");
        Flusher?.FlushAfterPass(this);
    }

    public void OnOperationResult(OperationOutcome outcome, ReadOnlySpan<byte> reply) => Received.Enqueue($"operation {outcome}");

    public void OnReadResult(ReadStatus status) => Received.Enqueue($"read {status}");

    public void Flush() => Received.Enqueue("flush");
}
