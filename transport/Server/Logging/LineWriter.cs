using System.Text;

namespace DEngine.Server.Logging;

/// <summary>
/// Writes log lines to the terminal and to a file. Neither destination waits for the other, and a failure loses lines but never stops the node.
/// </summary>
internal sealed class LineWriter : IDisposable
{
    /// <summary>The size above which the file is renamed to d.log.1, replacing the previous file of that name.</summary>
    public const long FileBytesMax = 64 << 20;

    private readonly LineQueue _terminal;
    private readonly LineQueue? _file;

    /// <param name="terminal">The terminal, which also gets a warning when the file cannot be written.</param>
    /// <param name="file">The log file, or null for none. It is created with its directory, or appended to if it exists.</param>
    public LineWriter(TextWriter terminal, string? file)
    {
        _terminal = new LineQueue("the terminal", terminal.Write, other: null);
        _file = file is null ? null : new LineQueue(file, lines => Append(file, lines), _terminal);
    }

    /// <summary>Queues a line without waiting for it to be written. Thread-safe.</summary>
    public void Write(string line)
    {
        _file?.Add(line);
        _terminal.Add(line);
    }

    /// <summary>Flushes the queued lines, waiting only a limited time.</summary>
    public void Dispose()
    {
        _file?.Finish();
        _terminal.Finish();
    }

    /// <summary>Appends lines to the file. The file is opened for each write, so that it can be moved, deleted or truncated at any time.</summary>
    private static void Append(string path, string lines)
    {
        FileInfo file = new(path);
        if (!file.Exists)
            file.Directory!.Create();
        else if (file.Length > FileBytesMax)
            File.Move(path, path + ".1", overwrite: true);
        using FileStream stream = new(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        stream.Write(Encoding.UTF8.GetBytes(lines));
    }
}
