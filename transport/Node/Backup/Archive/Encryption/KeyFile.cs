using System.Text;
using DEngine.Configuration.Loading;
using DEngine.Platform;
using DEngine.Storage.Disk;

namespace DEngine.Archive;

/// <summary>
/// The operator's file of archive keys, with one key per line and comments after '#'. Every failure is an <see cref="IOException"/>, whose message never quotes
/// the file's content.
/// </summary>
internal sealed class KeyFile
{
    public const string Allowed = "a file created by 'dengine backup key FILE'";

    private const int BytesMax = 1 << 20;
    private const string Heading = "# The keys of a DEngine archive. The last one encrypts. Without a key, the files that it has encrypted cannot be read.";

    private KeyFile(string path, List<ArchiveKey> keys) => (Location, Keys) = (path, keys);

    /// <summary>The file's full path.</summary>
    public string Location { get; }

    /// <summary>The keys, oldest first. There is at least one.</summary>
    public IReadOnlyList<ArchiveKey> Keys { get; }

    /// <summary>The key that is used for encryption.</summary>
    public ArchiveKey Newest => Keys[^1];

    /// <param name="path">The path of the key file. It may be a pipe, which is read only once.</param>
    public static KeyFile Read(string path) => Use(path, static fullPath =>
    {
        using var file = new FileStream(fullPath, FileMode.Open, FileAccess.Read, FileShare.Read);
        return Parse(ReadText(file).Text, fullPath) is [_, ..] keys
            ? new KeyFile(fullPath, keys)
            : throw new IOException(
                $"The key file {fullPath} contains no keys. Replace it with the correct file. To create the first key, run 'dengine backup key FILE'.");
    });

    /// <summary>Appends a new key to the file, and creates the file if necessary. Existing bytes are never rewritten, so a failure cannot lose a key.</summary>
    public static KeyFile Add(string path) => Use(path, static fullPath =>
    {
        FileStreamOptions options = new() { Mode = FileMode.OpenOrCreate, Access = FileAccess.ReadWrite, Share = FileShare.None, BufferSize = 0 };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        using var file = new FileStream(fullPath, options);
        if (!file.CanSeek || Path.GetDirectoryName(TargetOf(fullPath).FullName) == "/dev")
            throw new IOException($"{fullPath} is not a regular file, so it cannot store a key. Specify a regular file.");
        (string text, Encoding encoding) = ReadText(file);
        List<ArchiveKey> keys = [.. Parse(text, fullPath), ArchiveKey.Generate()];
        string before = text.Length == 0 ? $"{Heading}\n" : text.EndsWith('\n') ? "" : "\n";
        PrivateFiles.Restrict(file.SafeFileHandle);
        Append(file, encoding.GetBytes($"{before}{keys[^1].ToLine()}\n"));
        RealDisk.SyncNames(Path.GetDirectoryName(fullPath)!);
        return new KeyFile(fullPath, keys);
    });

    private static FileSystemInfo TargetOf(string path) => File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path);

    private static KeyFile Use(string path, Func<string, KeyFile> work)
    {
        if (OpenSsl.IsMissing) throw new IOException($"{OpenSsl.Needed("Archive encryption")}.");
        if (ArchiveKey.ContainsKey(path))
            throw new IOException("A key was specified instead of the path of a key file. Specify the file that contains the key.");
        if (string.IsNullOrWhiteSpace(path)) throw new IOException("The path of the key file is empty.");
        string fullPath = Path.GetFullPath(new PathExpansion(Environment.GetEnvironmentVariable).Expand(path) ?? path);
        try
        {
            return work(fullPath);
        }
        catch (FileNotFoundException)
        {
            throw new IOException(
                $"The key file {fullPath} does not exist. Copy the archive's key file to that path. To create the first key, run 'dengine backup key FILE'.");
        }
        catch (DirectoryNotFoundException)
        {
            throw new IOException($"The directory of the key file {fullPath} does not exist. Check the path, or create the directory.");
        }
        catch (UnauthorizedAccessException)
        {
            throw new IOException(
                Directory.Exists(fullPath)
                    ? $"{fullPath} is a directory. Specify the key file."
                    : $"Access to the key file {fullPath} is denied. Check its owner and permissions.");
        }
    }

    /// <summary>Reads the file and detects its encoding, because an editor may have saved it with a byte order mark, or as UTF-16.</summary>
    private static (string Text, Encoding Encoding) ReadText(FileStream file)
    {
        using var reader = new StreamReader(file, leaveOpen: true);
        char[] text = new char[BytesMax];
        int count = reader.ReadBlock(text);
        return count < text.Length ? (new string(text, 0, count), reader.CurrentEncoding) : throw new IOException(
            $"{file.Name} is too large to be a key file. Specify {Allowed}.");
    }

    private static List<ArchiveKey> Parse(string text, string path)
    {
        List<ArchiveKey> keys = [];
        foreach ((int index, string line) in text.ReplaceLineEndings("\n").Split('\n').Index())
        {
            // Concatenated files may have a byte order mark in the middle.
            string content = line.Split('#')[0].Replace('\uFEFF', ' ').Trim();
            if (content.Length == 0) continue;
            keys.Add(ArchiveKey.TryParse(content)
                ?? throw new IOException(
                    $"Line {index + 1} of {path} is not a valid archive encryption key, or has been modified. "
                    + $"Replace the file with an intact copy, or use {Allowed}."));
        }

        return keys;
    }

    private static void Append(FileStream file, byte[] bytes)
    {
        long length = file.Seek(0, SeekOrigin.End);
        try
        {
            file.Write(bytes);
            DurableFile.Sync(file.SafeFileHandle, file.Name);
        }
        catch (IOException)
        {
            // Undo the append, because a partial line would make the whole file unusable.
            Cleanup.Try(() => file.SetLength(length));
            throw;
        }
    }
}
