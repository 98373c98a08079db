using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Bench.Workloads;

/// <summary>
/// Puts to one key from one client session, with each put acknowledging the earlier replies. The state is published every 100 puts, and history is kept and
/// compacted.
/// </summary>
internal sealed class SessionPuts : IWorkload
{
    private static readonly EntryStamp Stamp = new(TimeSpan.Zero, FeatureLevel.Second);

    private readonly KeyValueStore _store = new();
    private readonly Applier _applier;
    private readonly byte[] _command;
    private readonly byte[] _payload;
    private readonly ulong _session;
    private ulong _sequence;

    public SessionPuts()
    {
        _applier = new Applier(_store, new SessionOptions());
        KeyValueCommand command = KeyValueCommand.Put("key"u8, new byte[Sizes.Payload]);
        _command = new byte[command.Size];
        command.Write(_command);
        _payload = new byte[SessionEnvelope.HeaderSize + _command.Length];
        _applier.Apply(new Entry(new LogPosition(1, 1), EntryKind.RegisterSession, default, Stamp), out ReadOnlySpan<byte> reply);
        bool registered = SessionReply.TryReadSessionId(reply, out _session);
        Invariant.Holds(registered, "a session is registered");
    }

    public void Run()
    {
        _sequence++;
        new SessionEnvelope(_session, _sequence, _sequence - 1, _command).Write(_payload);
        Apply(_payload);
        if (_sequence % Compaction.Interval == 0)
        {
            Apply(Compaction.PayloadAt(_applier.AppliedIndex));
            Compaction.Check(_store);
        }

        if (_sequence % Sizes.SyncThreshold == 0) _applier.Publish();
    }

    private void Apply(ReadOnlyMemory<byte> payload)
    {
        ApplyStatus status = _applier.Apply(new Entry(new LogPosition(1, _applier.AppliedIndex + 1), EntryKind.Command, payload, Stamp), out _);
        Invariant.Holds(status == ApplyStatus.Applied, "a new command is applied");
    }
}
