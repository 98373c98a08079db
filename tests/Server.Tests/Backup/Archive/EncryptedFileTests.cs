using System.Text;
using DEngine.Archive;
using DEngine.Server.Tests.S3;

namespace DEngine.Server.Tests.Archives;

/// <summary>Single encrypted files, and the key file.</summary>
public sealed class EncryptedFileTests : IDisposable
{
    private const string Name = "1-1-1/file";
    private const int Segment = FileCipher.SegmentBytes, Stored = Segment + FileCipher.TagBytes;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-keys-");

    private string Keys => PathOf("archive.key");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public void A_file_of_any_length_is_read_as_it_was_written_and_is_stored_differently_each_time()
    {
        using EncryptedArchive archive = Open(KeyFile.Add(Keys));
        foreach (int length in (int[])[0, 1, 100, Segment - 1, Segment, Segment + 1, 2 * Segment, 1_000_000])
        {
            byte[] bytes = Files.Random(length);
            archive.Write(Name, bytes);
            byte[] stored = File.ReadAllBytes(PathOf(Name));
            Assert.Equal(bytes, archive.Read(Name));
            if (length < 100) continue;
            archive.Write(Name, bytes);
            Assert.Equal(-1, stored.AsSpan().IndexOf(bytes.AsSpan(^16)));
            Assert.Equal(-1, stored.AsSpan().IndexOf(File.ReadAllBytes(PathOf(Name)).AsSpan(FileCipher.HeaderBytes, 16)));
        }
    }

    [Theory]
    [InlineData(3 * Segment)]
    [InlineData((2 * Segment) + 100)]
    public void A_file_that_is_changed_truncated_extended_reordered_or_renamed_is_rejected_and_named(int length)
    {
        using EncryptedArchive archive = Open(KeyFile.Add(Keys));
        archive.Write("1-1-1/other", Files.Random(length));
        archive.Write(Name, Files.Random(length));
        byte[] sound = File.ReadAllBytes(PathOf(Name));
        const int First = FileCipher.HeaderBytes, Second = First + Stored, Third = Second + Stored;
        int[] places = [.. Enumerable.Range(FileCipher.Magic.Length, First), Second - 1, Second, Second + 1, Third, sound.Length - 1];
        byte[][] spoiled =
        [
            .. places.Select(at => (byte[])[.. sound[..at], (byte)(sound[at] ^ 1), .. sound[(at + 1)..]]),
            .. places.Select(at => sound[..at]),
            [.. sound, 0], [.. sound, .. sound[Third..]],
            [.. sound[..First], .. sound[Second..Third], .. sound[First..Second], .. sound[Third..]], [.. sound[..First], .. sound[Second..]],
            File.ReadAllBytes(PathOf("1-1-1/other")),
        ];
        foreach (byte[] bytes in spoiled)
        {
            File.WriteAllBytes(PathOf(Name), bytes);
            Assert.StartsWith($"{Name} in ", Assert.Throws<InvalidDataException>(() => archive.Read(Name)).Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_key_file_as_editors_save_it_reads_like_a_clean_one_and_takes_another_key()
    {
        KeyFile.Add(Keys);
        ArchiveKey[] keys = [.. KeyFile.Add(Keys).Keys];
        (string first, string second) = (keys[0].ToLine(), keys[1].ToLine());
        string[] texts =
        [
            $"{first}\r\n{second}\r\n\r\n", $"{first}\r{second}",
            $"# old\n\t{first} # until May\n\n{second.ToUpperInvariant()} \n# end", $"{first}\n\uFEFF{second} ",
        ];
        foreach (string text in texts)
        {
            foreach (Encoding encoding in (Encoding[])[new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode])
            {
                File.WriteAllText(Keys, text, encoding);
                byte[] before = File.ReadAllBytes(Keys);
                Assert.Equal([keys[0].Id, keys[1].Id], KeyFile.Read(Keys).Keys.Select(static key => key.Id));
                string added = BackupArchive.AddKey(Keys);
                Assert.Equal([keys[0].Id, keys[1].Id, added], KeyFile.Read(Keys).Keys.Select(static key => key.Id));
                Assert.Equal(before, File.ReadAllBytes(Keys)[..before.Length]);
                if (!OperatingSystem.IsWindows()) Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Keys));
            }
        }
    }

    [Fact]
    public void A_line_that_is_not_a_key_is_reported_by_its_number_and_the_file_is_left_unchanged()
    {
        string line = KeyFile.Add(Keys).Newest.ToLine();
        foreach (string wrong in (string[])[line[..^1], line[..^1] + (line[^1] == '0' ? '1' : '0'), line + line, line[17..], "[cluster]"])
        {
            File.WriteAllText(Keys, $"{line}\n{wrong}\n");
            foreach (Func<string, KeyFile> use in (Func<string, KeyFile>[])[KeyFile.Read, KeyFile.Add])
            {
                string message = Assert.Throws<IOException>(() => use(Keys)).Message;
                Assert.StartsWith($"Line 2 of {Keys} ", message, StringComparison.Ordinal);
                Assert.DoesNotContain(line[20..40], message, StringComparison.Ordinal);
            }

            Assert.Equal($"{line}\n{wrong}\n", File.ReadAllText(Keys));
        }
    }

    private string PathOf(string name) => Path.Combine(_directory.FullName, name);

    private EncryptedArchive Open(KeyFile keys) => new(new DirectoryArchive(_directory.FullName), keys, "--key");
}
