namespace DEngine.Sqlite;

/// <summary>
/// A user's database file, with its write-ahead log or rollback journal. SQLite never opens them, because even a read-only connection can create or change
/// files next to a database, and cannot roll back a journal. It opens a copy instead, and recovers that as it would after a crash.
/// </summary>
internal sealed class SourceFiles(string path)
{
    private static readonly string[] Suffixes = ["", "-wal", "-journal"];

    private string _path = path;
    private List<(long Bytes, DateTime Written)> _stamps = [];

    /// <summary>Gets whether another program has written to the files since the copy began.</summary>
    public bool HasChanged => !_stamps.SequenceEqual(ReadStamps());

    /// <returns>The reason that the files are not a readable database, or null if they were copied.</returns>
    public string? TryCopy(string destination, ImportProgress progress)
    {
        if (!File.Exists(_path)) return Directory.Exists(_path) ? "It is a directory. Specify the database file." : "The file does not exist.";
        try
        {
            // SQLite keeps the log and the journal next to the target of a link.
            _path = File.ResolveLinkTarget(Path.GetFullPath(_path), returnFinalTarget: true)?.FullName ?? _path;
            _stamps = ReadStamps();
            if (FindFormatProblem() is { } problem) return problem;
            foreach (string suffix in Suffixes.Where(suffix => File.Exists(_path + suffix))) Copy(_path + suffix, destination + suffix, progress);
            return null;
        }
        catch (Exception failure) when (failure is UnauthorizedAccessException or FileNotFoundException)
        {
            return $"The file cannot be read: {failure.Message}";
        }
    }

    private static FileStream Open(string path) => new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);

    private static void Copy(string from, string to, ImportProgress progress)
    {
        using FileStream source = Open(from), copy = new(to, FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0);
        byte[] buffer = new byte[1 << 20];
        for (int count; (count = source.Read(buffer)) > 0;)
        {
            copy.Write(buffer, 0, count);
            progress.Report($"{Volumes.Format(copy.Position)} of {Volumes.Format(source.Length)}");
        }
    }

    private static bool StartsLikeScript(string text) =>
        text.TrimStart() is ['-', '-', ..] or ['/', '*', ..] || SqlTokenizer.Read(text).FirstOrDefault().IsName("PRAGMA", "BEGIN", "CREATE", "DROP", "INSERT");

    private string? FindFormatProblem()
    {
        // A strict decoder would throw on the binary part of a database's header.
        using var reader = new StreamReader(Open(_path));
        char[] buffer = new char[256];
        ReadOnlySpan<char> start = buffer.AsSpan(0, reader.ReadBlock(buffer));
        return start.StartsWith("SQLite format 3\0", StringComparison.Ordinal) ? null
            : start.IsEmpty ? "The file is empty. Check the path, or start the cluster without an import."
            : StartsLikeScript(start.ToString()) ? "The file is an SQL script. Turn it into a database with `sqlite3 new.db < SCRIPT`, and import that."
            : "The file is not a SQLite database. If it is encrypted or compressed, import a plain copy.";
    }

    /// <summary>A reader creates an empty log, and deletes it again, which is not a change.</summary>
    private List<(long Bytes, DateTime Written)> ReadStamps() =>
        [.. Suffixes.Select(suffix => new FileInfo(_path + suffix) is { Exists: true, Length: > 0 } file ? (file.Length, file.LastWriteTimeUtc) : default)];
}
