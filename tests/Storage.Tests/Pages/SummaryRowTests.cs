using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Storage.Pages;
using DEngine.Tests.Shared;

namespace DEngine.Storage.Tests.Pages;

/// <summary>Bytes that are not valid rows are rejected as invalid data, never with another exception, even if the checksum was correct.</summary>
public sealed class SummaryRowTests
{
    private static readonly int[] ValueLengths = [0, 32, 33, 5000];
    private static readonly byte[] Summary = [.. ValueLengths.SelectMany(RowOf)];

    [Fact]
    public void A_summary_that_is_truncated_anywhere_or_has_extra_bytes_is_rejected()
    {
        Assert.Equal(ValueLengths, Read(Summary).Select(row => row.ValueLength));
        for (int length = 0; length < Summary.Length; length++) Assert.Throws<InvalidDataException>(() => Read(Summary[..length]));
        Assert.Throws<InvalidDataException>(() => Read([.. Summary, 0]));
    }

    [Theory]
    [InlineData(0, 0, 1, 0)]
    [InlineData(-1, -1, 1, 0)]
    [InlineData(6, 5, 1, 0)]
    [InlineData(-1, 5, 1, 0)]
    [InlineData(5, 5, -1, 0)]
    [InlineData(5, 5, 1, -1)]
    [InlineData(5, 5, 1, StoreLimits.PartsCeiling + 1)]
    public void A_row_with_an_impossible_revision_version_or_step_is_rejected(long createRevision, long revision, long version, int step) =>
        Assert.Throws<InvalidDataException>(
            () => Read(Encode(new NewRow("key"u8, [], new RecordMetadata(createRevision, revision, version, 0), step)), slots: 1));

    [Theory]
    [InlineData(-1)]
    [InlineData(int.MaxValue)]
    public void A_row_with_an_impossible_value_length_is_rejected(int length)
    {
        // The short value stands in for the digest that a long one has.
        byte[] row = Encode(new NewRow("key"u8, new byte[sizeof(ulong)], new RecordMetadata(5, 5, 1, 0), step: 0) { ValueLength = length });
        Assert.Throws<InvalidDataException>(() => Read(row, slots: 1));
    }

    [Fact]
    public void Corrupted_bytes_are_rejected_or_give_usable_rows() => Seeds.Check(20, random =>
    {
        int rejections = 0;
        for (int attempt = 0; attempt < 100; attempt++)
        {
            byte[] corrupted = [.. Summary];
            int start = (int)random.Next(corrupted.Length);
            corrupted.AsSpan(start, (int)Math.Min(random.Between(1, 12), corrupted.Length - start))
                .Fill(random.Chance(0.5) ? byte.MaxValue : (byte)random.Next(256));
            try
            {
                Assert.Equal(corrupted, Read(corrupted).SelectMany(row => row.Encoded.ToArray()));
            }
            catch (InvalidDataException)
            {
                rejections++;
            }
        }

        Assert.NotEqual(0, rejections);
    });

    private static byte[] RowOf(int valueLength) =>
        Encode(new NewRow("some key"u8, new byte[valueLength], new RecordMetadata(300, 70_000, 2, Lease: -5), step: 3));

    private static byte[] Encode(in NewRow row)
    {
        byte[] bytes = new byte[row.Key.Length + Row.OverheadBytesMax];

        // A summary lacks the last byte, which links a row in a slab to the version before it.
        return bytes[..(Row.Write(bytes, row, address: 1) - 1)];
    }

    /// <summary>Reads the rows, and uses each one as loading a checkpoint does.</summary>
    private static List<Row> Read(byte[] summary, int? slots = null)
    {
        var page = new Page(1, slots ?? ValueLengths.Length);
        var slabs = new RowStore(rowsMax: 16, ValueLocation.Slabs);
        List<Row> rows = [.. PageReader.Rows(summary, page.Number, page.Slots, slot => slot + 1)];
        foreach (Row row in rows)
        {
            page.Add(row, isAlive: true);
            long address = slabs.Add(new NewRow(row));
            Assert.Equal(row.Digest, slabs.Table[address].Digest);
        }

        return rows;
    }
}
