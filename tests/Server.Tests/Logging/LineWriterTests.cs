using DEngine.Server.Logging;

namespace DEngine.Server.Tests.Logging;

public sealed class LineWriterTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-log-");

    private string Log => Path.Combine(_directory.FullName, "d.log");

    private string Older => Log + ".1";

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public void A_full_log_file_is_rotated()
    {
        Fill(Log);
        Write("one", "two");
        Assert.Equal(["one", "two"], File.ReadAllLines(Log));
        Assert.Equal(LineWriter.FileBytesMax + 1, new FileInfo(Older).Length);
    }

    /// <summary>/dev/full fails every write, as a full disk does.</summary>
    [Fact]
    public void A_full_disk_loses_log_lines_but_does_not_crash_the_process()
    {
        _ = File.CreateSymbolicLink(Log, "/dev/full");
        var terminal = new StringWriter();
        Write(terminal, "one", "two");
        Assert.Equal(["one", "two", ""], terminal.ToString().Split('\n').Where(line => !line.Contains("cannot write or rotate", StringComparison.Ordinal)));
    }

    private static void Fill(string path)
    {
        using FileStream file = File.Create(path);
        file.SetLength(LineWriter.FileBytesMax + 1);
    }

    private void Write(params string[] lines) => Write(TextWriter.Null, lines);

    private void Write(TextWriter terminal, params string[] lines)
    {
        using var writer = new LineWriter(terminal, Log);
        foreach (string line in lines)
            writer.Write(line);
    }
}
