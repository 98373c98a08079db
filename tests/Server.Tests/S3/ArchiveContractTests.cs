using DEngine.Archive;
using DEngine.S3;
using DEngine.Storage.Archive;

namespace DEngine.Server.Tests.S3;

/// <summary>The contract of every archive location. Each test runs on a directory, and on a real S3 server.</summary>
[Collection(nameof(S3Server))]
public sealed class ArchiveContractTests(S3Server server) : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-contract-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData("directory")]
    [InS3]
    public void A_location_that_was_never_written_is_empty(string place)
    {
        using IArchive archive = Open(place);
        Assert.Empty(archive.List(""));
        Assert.Throws<FileNotFoundException>(() => archive.Open("1-1-1/none"));
        archive.Delete(["1-1-1/none"]);
        archive.Delete([]);
    }

    [Theory]
    [InlineData("directory")]
    [InS3]
    public void A_file_of_any_length_is_read_as_it_was_written(string place)
    {
        using IArchive archive = Open(place);
        int part = S3Limits.PartBytes(1);
        foreach (int length in (int[])[0, 1, 70_000, part, part + 1, 2 * part])
        {
            byte[] bytes = Files.Random(length);
            archive.Write($"1-1-1/{length}", bytes);
            Assert.Contains(new ArchiveItem($"1-1-1/{length}", length), archive.List(""));
            Assert.True(bytes.AsSpan().SequenceEqual(archive.Read($"1-1-1/{length}")), $"{length} bytes");
        }
    }

    [Theory]
    [InlineData("directory")]
    [InS3]
    public void A_file_appears_under_its_name_only_when_it_is_complete(string place)
    {
        using IArchive archive = Open(place);
        foreach (int length in (int[])[10, S3Limits.PartBytes(1) + 10])
        {
            using (IArchiveUpload upload = archive.Create("1-1-1/file"))
            {
                upload.Write(new byte[length]);
                Assert.DoesNotContain("1-1-1/file", archive.Names());
            }

            Assert.Empty(archive.List(""));
        }
    }

    [Theory]
    [InlineData("directory")]
    [InS3]
    public async Task Two_leaders_may_write_the_same_file_concurrently(string place)
    {
        using IArchive one = Open(place), other = Open(place);
        byte[] bytes = Files.Random(100_000);
        await Task.WhenAll(((IArchive[])[one, one, other]).Select(archive => Task.Run(() => archive.Write("1-1-1/file", bytes))));
        Assert.Equal(["1-1-1/file"], one.Names());
        Assert.Equal(bytes, other.Read("1-1-1/file"));
    }

    [Theory]
    [InlineData("directory")]
    [InS3]
    public void Many_files_are_listed_by_their_folders_and_deleted(string place)
    {
        using IArchive archive = Open(place);
        string[] names = [.. from folder in (string[])["1-1-1", "1-1-2", "1-2-1", "1-3-1", "2-1-1"] from file in "abcd" select $"{folder}/{file}"];
        foreach (string name in names) archive.Write(name, [1]);
        Assert.Equal(names, archive.Names());
        Assert.Equal(names[..8], archive.Names("1-1-"));
        Assert.Equal(names[12..16], archive.Names("*3-1"));
        archive.Delete([.. names[..9], "1-1-1/none"]);
        Assert.Equal(names[9..], archive.Names());
        Assert.Throws<FileNotFoundException>(() => archive.Open(names[0]));
    }

    [Theory]
    [InlineData("directory")]
    [InS3]
    public void An_archive_sees_no_files_of_sibling_or_nested_archives(string place)
    {
        string[] prefixes = ["a", "ab", "a/b", "a/my-own-cluster", "a b+ü"];
        foreach ((int number, string prefix) in prefixes.Index())
        {
            using IArchive archive = Open(place, prefix);
            archive.Write($"1-1-1/{number}", [1]);
        }

        foreach ((int number, string prefix) in prefixes.Index())
        {
            using IArchive archive = Open(place, prefix);
            Assert.Equal([$"1-1-1/{number}"], archive.Names());
        }
    }

    private IArchive Open(string place, string prefix = "a") => place == "directory"
        ? new DirectoryArchive(_directory.CreateSubdirectory(prefix).FullName)
        : Files.OpenS3(server.LocationOf($"{_directory.Name}/{prefix}"), Files.LongTimeoutLimits with { PageFiles = 3, BatchFiles = 4 });
}
