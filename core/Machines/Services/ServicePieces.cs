using System.Buffers;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// The first byte of a piece of a JSON state machine's snapshot. The values 0 and 1 mark the pieces of the application's state. See
/// docs/internals/snapshot-format.md.
/// </summary>
internal enum ServicePiece : byte
{
    Header = 2,
    Timers = 3,
    Events = 4,
    Keys = 5,

    // From feature level 0.5 on.
    DatedTimers = 6,
    PendingCalls = 7,
    Failed = 8,
    DroppedTimers = 9,
    DroppedEvents = 10,

    // From feature level 0.9 on.
    EvictedKeys = 11,
}

/// <summary>The pieces of a JSON state, followed by those of its <see cref="ServiceData"/>.</summary>
internal sealed class ServiceCapture(IStateCapture state, ServiceData data, int pieceBytes) : IStateCapture
{
    private readonly IEnumerator<byte[]> _pieces = PiecesOf(data, pieceBytes).GetEnumerator();

    public bool WriteNext(IBufferWriter<byte> output)
    {
        if (state.WriteNext(output)) return true;
        if (!_pieces.MoveNext()) return false;
        output.Write(_pieces.Current);
        return true;
    }

    public void Dispose()
    {
        _pieces.Dispose();
        state.Dispose();
    }

    private static IEnumerable<byte[]> PiecesOf(ServiceData data, int pieceBytes) =>
        Split(ServicePiece.Header, [data], Write, pieceBytes)
            .Concat(Split(ServicePiece.Timers, data.Timers.Delayed, Write, pieceBytes))
            .Concat(Split(ServicePiece.Events, data.Events.Events, Write, pieceBytes))
            .Concat(Split(ServicePiece.Keys, data.Keys.All, Write, pieceBytes))
            .Concat(Split(ServicePiece.DatedTimers, data.Timers.Dated, Write, pieceBytes))
            .Concat(Split(ServicePiece.PendingCalls, data.PendingCalls.All, Write, pieceBytes))
            .Concat(Split(ServicePiece.Failed, data.FailedTimers.All.Concat(data.FailedResults.All), Write, pieceBytes))
            .Concat(Split<long>(ServicePiece.DroppedTimers, data.DroppedTimers == 0 ? [] : [data.DroppedTimers],
                static (writer, count) => writer.Write(count), pieceBytes))
            .Concat(Split<DroppedEvents>(ServicePiece.DroppedEvents, data.Events.Past is { } past ? [past] : [], DroppedEvents.Write, pieceBytes))
            .Concat(Split(ServicePiece.EvictedKeys, data.Keys.Evicted.Blocks, Write, pieceBytes));

    private static IEnumerable<byte[]> Split<T>(ServicePiece kind, IEnumerable<T> items, Action<BinaryWriter, T> write, int pieceBytes)
    {
        using IEnumerator<T> rest = items.GetEnumerator();
        bool hasMore = rest.MoveNext();
        while (hasMore)
        {
            yield return Fields.Write([(byte)kind], writer =>
            {
                do write(writer, rest.Current);
                while ((hasMore = rest.MoveNext()) && writer.BaseStream.Length < pieceBytes);
            });
        }
    }

    private static void Write(BinaryWriter writer, ServiceData data)
    {
        writer.Write(data.Digest);
        writer.Write(data.Timers.NextSequence);
        writer.Write(data.Events.Dropped.Number);
        writer.Write(data.Events.Dropped.History);
        writer.Write(data.Events.BytesMax);
        writer.WriteList(data.Events.Handlers, handler =>
        {
            writer.Write(handler.Id.Name);
            writer.Write(handler.Id.Event);
            writer.Write(handler.Handled);
            writer.Write(handler.Pending);
        });
    }

    private static void Write(BinaryWriter writer, PendingTimer timer)
    {
        writer.Write(timer.Key);
        writer.Write(timer.Due.Ticks);
        writer.Write(timer.Sequence);
        writer.Write(timer.Message);
        writer.WriteBlock(timer.Json);
    }

    private static void Write(BinaryWriter writer, PendingCall call)
    {
        writer.Write(call.Id.Key);
        writer.Write(call.Id.Index);
        writer.Write(call.Id.Origin);
        writer.Write(call.MadeAt.Elapsed.Ticks);
        writer.Write(call.MadeAt.DateMs);
        writer.Write(call.Message);
        writer.WriteBlock(call.Json);
    }

    private static void Write(BinaryWriter writer, FailedCommand failed)
    {
        writer.Write(failed.Index);
        writer.Write(failed.DateMs);
        writer.Write(failed.Error);
        writer.Write(failed.Command.Key);
        writer.Write(failed.Command.Message);
        writer.WriteBlock(failed.Command.Json);
        writer.Write(failed.Command.IsTimer);
        if (failed.Command.Outcome is { } outcome) writer.Write((byte)outcome);
        writer.WriteBlock(failed.Command.Body.Span);
    }

    private static void Write(BinaryWriter writer, StoredEvent stored)
    {
        writer.Write(stored.Position.History);
        writer.Write(stored.Index);
        writer.Write(stored.DateMs);
        writer.Write(stored.Name);
        writer.WriteBlock(stored.Json.Span);
    }

    private static void Write(BinaryWriter writer, RememberedKey call)
    {
        writer.Write(call.Key);
        writer.Write(call.Fingerprint);
        writer.Write(call.Time.Ticks);
        writer.WriteBlock(call.Reply);
    }

    private static void Write(BinaryWriter writer, KeyBlock block)
    {
        writer.Write(block.Owner);
        writer.Write(block.Until.Ticks);
        writer.WriteList(block.Hashes, hash =>
        {
            writer.Write(hash.High);
            writer.Write(hash.Low);
        });
    }
}

/// <summary>Builds a JSON state and its <see cref="ServiceData"/> from the pieces of a <see cref="ServiceCapture"/>, entirely outside the event loop.</summary>
internal sealed class ServiceRestore<TState>(JsonRestore<TState> state) : IStateRestore
{
    public TState State => state.State;

    public ServiceData Data { get; private set; } = ServiceData.Blank;

    public ulong StateDigest => Data.Digest;

    public void Read(ReadOnlySpan<byte> piece)
    {
        if (ServiceDataReader.TryAdd(Data, piece) is { } data) Data = data;
        else state.Read(piece);
    }

    public void Dispose() => state.Dispose();
}

/// <summary>Reads the pieces of a <see cref="ServiceData"/>, which needs none of the application's code.</summary>
internal static class ServiceDataReader
{
    /// <returns>The data with the piece added, or null if the piece belongs to the application's state.</returns>
    /// <exception cref="InvalidDataException">The piece cannot be read.</exception>
    public static ServiceData? TryAdd(ServiceData data, ReadOnlySpan<byte> piece)
    {
        if (piece is not [var kind, ..] || !Enum.IsDefined((ServicePiece)kind)) return null;
        return Fields.Read(piece[1..], reader =>
        {
            while (reader.BaseStream.Position < reader.BaseStream.Length) data = ReadItem((ServicePiece)kind, reader, data);
            return data;
        });
    }

    private static ServiceData ReadItem(ServicePiece kind, BinaryReader reader, ServiceData data) => kind switch
    {
        ServicePiece.Header when data.IsBlank => ReadHeader(reader),
        _ when data.IsBlank => throw Fields.Unreadable(),
        ServicePiece.Timers or ServicePiece.DatedTimers => data with
        {
            Timers = data.Timers.Restored(new(
                reader.ReadString(), new TimeSpan(reader.ReadInt64()), reader.ReadInt64(),
                reader.ReadString(), reader.ReadBlock(), kind == ServicePiece.DatedTimers)),
        },
        ServicePiece.PendingCalls => data with
        {
            PendingCalls = data.PendingCalls.With(new(
                new CallId(reader.ReadString(), reader.ReadInt64(), reader.ReadUInt64()), new ServiceTime(new TimeSpan(reader.ReadInt64()), reader.ReadInt64()),
                reader.ReadName(), reader.ReadBlock())),
        },
        ServicePiece.Failed => data.With(
            new FailedCommand(reader.ReadInt64(), reader.ReadInt64(), reader.ReadString(), new KeptCommand(
                reader.ReadString(), reader.ReadString(), reader.ReadBlock(),
                reader.ReadBoolean() ? null : reader.ReadEnum<CallOutcome>(), reader.ReadBlock())),
            timerBytesMax: long.MaxValue),
        ServicePiece.DroppedTimers => data with { DroppedTimers = reader.ReadInt64() },
        ServicePiece.Events => data with
        {
            Events = data.Events.Restored(new(
                new EventPosition(data.Events.Newest.Number + 1, reader.ReadUInt64()),
                reader.ReadInt64(), reader.ReadInt64(), reader.ReadName(), reader.ReadBlock())),
        },
        ServicePiece.DroppedEvents => data with { Events = data.Events with { Past = DroppedEvents.Read(reader) } },
        ServicePiece.Keys => data with
        {
            Keys = data.Keys.Restored(new(reader.ReadString(), reader.ReadUInt64(), new TimeSpan(reader.ReadInt64()), reader.ReadBlock())),
        },
        ServicePiece.EvictedKeys => data with { Keys = data.Keys with { Evicted = data.Keys.Evicted.Restored(ReadKeyBlock(reader)) } },
        _ => throw Fields.Unreadable(),
    };

    private static KeyBlock ReadKeyBlock(BinaryReader reader) =>
        new(reader.ReadString(), new TimeSpan(reader.ReadInt64()), [.. reader.ReadList(() => new KeyHash(reader.ReadUInt64(), reader.ReadUInt32()))]);

    private static ServiceData ReadHeader(BinaryReader reader)
    {
        (ulong digest, long nextSequence) = (reader.ReadUInt64(), reader.ReadInt64());
        var events = new EventLog(new EventPosition(reader.ReadInt64(), reader.ReadUInt64()), [], Bytes: 0, reader.ReadInt64(),
            [.. reader.ReadList(() => new HandlerPosition(new HandlerId(reader.ReadString(), reader.ReadString()), reader.ReadInt64(), reader.ReadInt64()))]);
        return new ServiceData(TimerSet.EmptyAt(nextSequence), events, RememberedKeys.Empty, digest);
    }
}
