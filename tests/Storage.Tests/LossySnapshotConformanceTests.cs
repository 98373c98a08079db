using System.Buffers;
using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Testing;

namespace DEngine.Storage.Tests;

/// <summary>The state machine suite detects snapshots that lose data, and reports where to look.</summary>
public sealed class LossySnapshotConformanceTests
{
    public enum Flaw
    {
        None,
        SkipsAnItemBetweenPieces,
        WritesOnlyTheFirstPiece,
        ReadKeepsOnlyTwoPieces,
        SavesTimeInSeconds,
        SavesDateInSeconds,
        SavesOneDayForAllItems,
        WritesInDictionaryOrder,
        SavesLengthIn16Bits,
        ThrowsOnLongCommands,
    }

    [Fact]
    public void A_correct_state_machine_passes() =>
        Assert.Equal(StateMachineConformance.Cases.Count, StateMachineConformance.RunAll(() => new Fixture(Flaw.None)));

    [Theory]
    [InlineData(Flaw.SkipsAnItemBetweenPieces, "many pieces", "piece 2 of 3 differs.*where one piece ends")]
    [InlineData(Flaw.WritesOnlyTheFirstPiece, "many pieces", "the replies to entry.*contains the whole state")]
    [InlineData(Flaw.ReadKeepsOnlyTwoPieces, "many pieces", @"\(3 pieces, .*contains the whole state")]
    [InlineData(Flaw.SavesTimeInSeconds, "at any point", @"the replies to entry \d+ are ""\d+ \d+"" and ""\d+000 \d+"".*milliseconds")]
    [InlineData(Flaw.SavesDateInSeconds, "at any point", @"the replies to entry \d+ are ""\d+ \d+"" and ""\d+ \d+000"".*milliseconds")]
    [InlineData(Flaw.SavesOneDayForAllItems, "at any point", "the replies to entry.*every field")]
    [InlineData(Flaw.WritesInDictionaryOrder, "at any point", "Two snapshots differ.*order of a Dictionary")]
    [InlineData(Flaw.SavesLengthIn16Bits, "Long commands", "IStateRestore.Read threw.*appended 66000 bytes.*enough bits")]
    [InlineData(Flaw.ThrowsOnLongCommands, "Long commands", @"word \d+x+\.\.\."" of 3\d\d bytes caused ArgumentException to be thrown by Apply")]
    public void A_flaw_is_found_and_explained(Flaw flaw, string partOfCase, string explanation)
    {
        using var fixture = new Fixture(flaw);
        Assert.Matches(explanation, Assert.Throws<ConformanceException>(() => CaseNamed(partOfCase).Run(fixture)).Message);
    }

    [Fact]
    public void A_long_command_that_CanApply_rejects_is_not_applied() =>
        Assert.Equal(StateMachineConformance.Cases.Count, StateMachineConformance.RunAll(() => new Fixture(Flaw.ThrowsOnLongCommands, rejectsLong: true)));

    [Fact]
    public void A_state_machine_that_writes_a_piece_for_each_byte_of_a_command_passes_the_case_of_long_commands()
    {
        using var fixture = new ByteListFixture();
        CaseNamed("Long commands").Run(fixture);
    }

    private static StateMachineCase CaseNamed(string part) => StateMachineConformance.Cases.Single(one => one.Name.Contains(part, StringComparison.Ordinal));

    private sealed class ByteListFixture : StateMachineFixture
    {
        public override IStateMachine Create() => new ByteList();

        public override byte[] MakeCommand(ref DeterministicRandom random) => [(byte)random.Next(256)];
    }

    private sealed class ByteList : IStateMachine
    {
        private List<byte> _bytes = [];
        private int _published;

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => _bytes.AddRange(command);

        public void Publish(long appliedIndex) => _published = _bytes.Count;

        public IStateCapture Capture() => new BytePieces(new(_bytes[.._published]));

        public IStateRestore BeginRestore() => new BytePieces([]);

        public void Restore(IStateRestore restore, long appliedIndex)
        {
            _bytes = [.. ((BytePieces)restore).Bytes];
            Publish(appliedIndex);
        }
    }

    private sealed record BytePieces(Queue<byte> Bytes) : IStateCapture, IStateRestore
    {
        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (!Bytes.TryDequeue(out byte next)) return false;
            output.Write([next]);
            return true;
        }

        public void Read(ReadOnlySpan<byte> piece) => Bytes.Enqueue(piece[0]);

        public void Dispose() => Bytes.Clear();
    }

    private sealed class Fixture(Flaw flaw, bool rejectsLong = false) : StateMachineFixture
    {
        public override IStateMachine Create() => new LastSeen(flaw, rejectsLong);

        public override byte[] MakeCommand(ref DeterministicRandom random) => Encoding.ASCII.GetBytes(random.Next(10) switch
        {
            < 2 => $"-word {random.Next(10)}",
            < 6 => $"word {random.Next(10)}",
            _ => $"word {random.Next(1_000_000)} with enough text after it to fill a piece of the snapshot soon",
        });
    }

    private readonly record struct Visit(long TimeMs, long DateMs);

    /// <summary>Remembers when each word was last sent, and replies with the previous visit. A leading minus sign removes the word.</summary>
    private sealed class LastSeen(Flaw flaw, bool rejectsLong) : IStateMachine
    {
        private const int LongBytes = 255;

        private Dictionary<string, Visit> _applied = [];
        private KeyValuePair<string, Visit>[] _published = [];

        public bool CanApply(ReadOnlySpan<byte> command) => !rejectsLong || command.Length <= LongBytes;

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
        {
            if (flaw == Flaw.ThrowsOnLongCommands && command.Length > LongBytes) throw new ArgumentException("The word is too long.", nameof(command));
            string word = Encoding.Latin1.GetString(command);
            Visit previous = _applied.GetValueOrDefault(word);
            if (word.StartsWith('-')) _applied.Remove(word[1..]);
            else _applied[word] = new Visit((long)context.Time.TotalMilliseconds, context.UtcNow.ToUnixTimeMilliseconds());
            reply.Write(Encoding.ASCII.GetBytes($"{previous.TimeMs} {previous.DateMs}"));
        }

        public void Publish(long appliedIndex) => _published = [.. _applied];

        public IStateCapture Capture() =>
            new Writer(flaw, new(flaw == Flaw.WritesInDictionaryOrder ? _published : _published.OrderBy(item => item.Key, StringComparer.Ordinal)));

        public IStateRestore BeginRestore() => new Reader(flaw);

        public void Restore(IStateRestore restore, long appliedIndex)
        {
            _applied = ((Reader)restore).Items;
            Publish(appliedIndex);
        }
    }

    private sealed class Writer(Flaw flaw, Queue<KeyValuePair<string, Visit>> rest) : IStateCapture
    {
        private const long DayMs = 86_400_000;

        private readonly long _lastDay = rest.Select(item => item.Value.DateMs / DayMs).DefaultIfEmpty().Max();

        public bool WriteNext(IBufferWriter<byte> output)
        {
            using var piece = new MemoryStream();
            using var writer = new BinaryWriter(piece);
            while (piece.Length < 64 << 10 && rest.TryDequeue(out KeyValuePair<string, Visit> item))
            {
                (long time, long date) = item.Value;
                writer.Write(flaw == Flaw.SavesLengthIn16Bits ? (ushort)item.Key.Length : item.Key.Length);
                writer.Write(Encoding.Latin1.GetBytes(item.Key));
                writer.Write(flaw == Flaw.SavesTimeInSeconds ? time / 1000 * 1000 : time);
                writer.Write(flaw switch
                {
                    Flaw.SavesDateInSeconds => date / 1000 * 1000,
                    Flaw.SavesOneDayForAllItems => (_lastDay * DayMs) + (date % DayMs),
                    _ => date,
                });
            }

            if (flaw == Flaw.SkipsAnItemBetweenPieces) rest.TryDequeue(out _);
            if (flaw == Flaw.WritesOnlyTheFirstPiece) rest.Clear();
            output.Write(piece.ToArray());
            return piece.Length > 0;
        }

        public void Dispose()
        {
        }
    }

    private sealed class Reader(Flaw flaw) : IStateRestore
    {
        private int _pieces;

        public Dictionary<string, Visit> Items { get; } = [];

        public void Read(ReadOnlySpan<byte> piece)
        {
            if (++_pieces > 2 && flaw == Flaw.ReadKeepsOnlyTwoPieces) return;
            while (!piece.IsEmpty)
            {
                int length = BitConverter.ToInt32(piece);
                ReadOnlySpan<byte> visit = piece[(sizeof(int) + length)..];
                string word = Encoding.Latin1.GetString(piece.Slice(sizeof(int), length));
                Items[word] = new Visit(BitConverter.ToInt64(visit), BitConverter.ToInt64(visit[sizeof(long)..]));
                piece = visit[(2 * sizeof(long))..];
            }
        }

        public void Dispose()
        {
        }
    }
}
