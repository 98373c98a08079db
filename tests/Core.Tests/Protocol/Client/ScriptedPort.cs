using System.Buffers.Binary;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Tests.Client;

/// <summary>A fake cluster that records every attempt of a client, and responds only as scripted.</summary>
internal sealed class ScriptedPort : ISessionPort
{
    public SessionClient Client { get; set; } = null!;

    public List<(ulong Attempt, EntryKind Kind, ReadOnlyMemory<byte> Payload)> Sent { get; } = [];

    public List<(ulong Id, OperationOutcome Outcome)> Completed { get; } = [];

    /// <summary>Supplies a synchronous response, before Send returns. Null leaves the attempt pending.</summary>
    public Func<EntryKind, CommandStatus?>? SynchronousResponse { get; set; }

    /// <summary>Called when an operation completes.</summary>
    public Action<ulong>? AfterCompletion { get; set; }

    public TimeSpan Now { get; set; }

    public int DeepestStack { get; private set; }

    public ulong NextSessionId { get; set; } = 100;

    public void Send(ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now)
    {
        Sent.Add((attempt, kind, payload));
        if (SynchronousResponse?.Invoke(kind) is { } status) Respond(attempt, status, kind);
    }

    public void Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        Completed.Add((operation, outcome));
        if (Completed.Count % 500 == 0) DeepestStack = Math.Max(DeepestStack, new System.Diagnostics.StackTrace().FrameCount);
        AfterCompletion?.Invoke(operation);
    }

    public void Respond(ulong attempt, CommandStatus status, EntryKind kind = EntryKind.Command)
    {
        byte[] reply = [];
        if (kind == EntryKind.RegisterSession && status == CommandStatus.Applied)
        {
            reply = new byte[8];
            BinaryPrimitives.WriteUInt64LittleEndian(reply, NextSessionId++);
        }

        Client.OnResult(attempt, status, reply, Now);
    }

    public void RespondToLast(CommandStatus status) => Respond(Sent[^1].Attempt, status, Sent[^1].Kind);

    /// <summary>Session, sequence and "acknowledged below" of an attempt.</summary>
    public (ulong Session, ulong Sequence, ulong AcknowledgedBelow) EnvelopeOf(int sent)
    {
        Assert.True(SessionEnvelope.TryRead(Sent[sent].Payload.Span, out SessionEnvelope envelope));
        return (envelope.SessionId, envelope.Sequence, envelope.AcknowledgedBelow);
    }
}
