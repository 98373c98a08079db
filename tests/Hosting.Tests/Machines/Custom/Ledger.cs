using System.Buffers;
using System.Collections.Immutable;
using DEngine.Core.StateMachine;

namespace DEngine.Hosting.Tests.Machines.Custom;

/// <summary>
/// A list of records that can mimic the conventions of other libraries. A command is the length of a new record, whose bytes are derived
/// from its position in the list.
/// </summary>
internal sealed class Ledger : IVersionedStateMachine
{
    private ImmutableList<byte[]> _applied;
    private volatile ImmutableList<byte[]> _published;

    public Ledger(int initialRecords = 0) => _published = _applied = [.. Enumerable.Range(0, initialRecords).Select(number => RecordOf(number, 100_000))];

    public int Version { get; init; } = 1;

    public bool ReturnsWhetherMoreFollows { get; init; }

    public bool WritesOnePiece { get; init; }

    /// <summary>Receives the name of each call before it runs. It may block or throw.</summary>
    public Action<string> OnCall { get; set; } = _ => { };

    /// <summary>The number of intact records before the first corrupt one.</summary>
    public int IntactCount => _published.TakeWhile((record, number) => !record.AsSpan().ContainsAnyExcept((byte)number)).Count();

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        OnCall(nameof(Apply));
        _applied = _applied.Add(RecordOf(_applied.Count, BitConverter.ToInt32(command)));
    }

    public void Publish(long appliedIndex) => _published = _applied;

    public IStateCapture Capture() => new Saving(this, _published);

    public IStateRestore BeginRestore() => new Loading(this);

    public void Restore(IStateRestore restore, long appliedIndex) => _published = _applied = [.. ((Loading)restore).Records];

    private static byte[] RecordOf(int number, int bytes)
    {
        byte[] record = new byte[bytes];
        record.AsSpan().Fill((byte)number);
        return record;
    }

    private sealed class Saving(Ledger owner, ImmutableList<byte[]> records) : IStateCapture
    {
        private int _next;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (_next == records.Count) return false;
            owner.OnCall(nameof(WriteNext));
            do
            {
                output.Write(BitConverter.GetBytes(records[_next].Length));
                output.Write(records[_next++]);
            }
            while (owner.WritesOnePiece && _next < records.Count);
            return !owner.ReturnsWhetherMoreFollows || _next < records.Count;
        }

        public void Dispose()
        {
        }
    }

    private sealed class Loading(Ledger owner) : IStateRestore
    {
        public List<byte[]> Records { get; } = [];

        public void Read(ReadOnlySpan<byte> piece)
        {
            owner.OnCall(nameof(Read));
            for (; !piece.IsEmpty; piece = piece[(4 + Records[^1].Length)..]) Records.Add(piece.Slice(4, BitConverter.ToInt32(piece)).ToArray());
        }

        public void Dispose()
        {
        }
    }
}
