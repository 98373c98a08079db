using DEngine.Storage.Disk;
using DEngine.Storage.Pages;

namespace DEngine.Storage.Tests.Pages;

public sealed class OpenPagesTests : IDisposable
{
    private const int Pages = 100;

    private readonly string _directory = Directory.CreateTempSubdirectory("dengine-pages").FullName;
    private readonly RealDisk _disk;

    public OpenPagesTests()
    {
        _disk = new RealDisk(_directory);
        for (int page = 0; page < Pages; page++)
        {
            using IDiskFile file = _disk.Create(PageName.Of(page));
            file.Write(0, [(byte)page]);
        }
    }

    public void Dispose()
    {
        _disk.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>After the files are deleted, only those that are still open can be read.</summary>
    [Theory]
    [InlineData(16)]
    [InlineData(Pages)]
    public void As_many_pages_stay_open_as_the_descriptor_limit_allows(int descriptors)
    {
        using var reads = new SharedPageReads(_disk, descriptors);
        for (int page = 0; page < Pages; page++) Assert.Equal(page, ByteOf(reads, page));
        for (int page = 0; page < Pages; page++) _disk.Delete(PageName.Of(page));

        Assert.Equal(descriptors, Enumerable.Range(0, Pages).Count(page => Record.Exception(() => ByteOf(reads, page)) is null));
    }

    [Fact]
    public void A_reader_that_evicts_pages_never_closes_one_that_another_reader_is_using()
    {
        using var reads = new SharedPageReads(_disk, openFilesMax: 2);
        Parallel.For(0, 5000, new ParallelOptions { MaxDegreeOfParallelism = 8 }, number => Assert.Equal(number % 5, ByteOf(reads, number % 5)));
    }

    private static int ByteOf(SharedPageReads reads, long page)
    {
        Span<byte> bytes = stackalloc byte[1];
        return reads.Read(page, 0, bytes) == 1 ? bytes[0] : -1;
    }
}
