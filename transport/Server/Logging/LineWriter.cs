using System.Text;

namespace DEngine.Server.Logging;

/// <summary>Writes lines to the terminal and to a file. Neither waits for the other, and what fails costs lines, never the node.</summary>
internal sealed class LineWriter : IDisposable
{
    /// <summary>Then the file becomes d.log.1, in place of the one before.</summary>
    public const long FileBytesMax = 64 << 20;

    private readonly LineQueue _terminal;
    private readonly LineQueue? _file;

    /// <param name="terminal">Also told when the file cannot be written.</param>
    /// <param name="file">Made with its directory; appended to when it is there. Null: there is none.</param>
    public LineWriter(TextWriter terminal, string? file)
    {
        _terminal = new LineQueue("the terminal", terminal.Write, other: null);
        _file = file is null ? null : new LineQueue(file, lines => Append(file, lines), _terminal);
    }

    /// <summary>Never waits. Any thread.</summary>
    public void Write(string line)
    {
        _file?.Add(line);
        _terminal.Add(line);
    }

    /// <summary>Writes what is waiting.</summary>
    public void Dispose()
    {
        _file?.Finish();
        _terminal.Finish();
    }

    /// <summary>Opened each time, so that it may be moved, deleted or emptied at any moment.</summary>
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
