using System.Formats.Tar;
using System.IO.Compression;

namespace DEngine.Tests.Shared;

/// <summary>One archive of tests/golden, unpacked into a temporary directory.</summary>
internal sealed class GoldenArchive : IDisposable
{
    private const string Suffix = ".tar.gz";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-golden-");

    /// <param name="name">Release and kind, such as <c>0.6.0-raw</c>.</param>
    public GoldenArchive(string name)
    {
        using var archive = new GZipStream(File.OpenRead(Path.Combine(Folder(), name + Suffix)), CompressionMode.Decompress);
        TarFile.ExtractToDirectory(archive, _directory.FullName, overwriteFiles: false);
    }

    public static IEnumerable<string> NamesOf(params string[] kinds) =>
        kinds.SelectMany(kind => Directory.GetFiles(Folder(), $"*-{kind}{Suffix}"))
            .Select(path => Path.GetFileName(path)[..^Suffix.Length]).Order(StringComparer.Ordinal);

    /// <summary>Returns the path of the program of a project in tests/golden, built in the same configuration as the tests.</summary>
    public static string ProgramOf(string project)
    {
        var output = new DirectoryInfo(AppContext.BaseDirectory);
        return Path.Combine(Folder(), project, "bin", output.Parent!.Name, output.Name, $"golden-{project}");
    }

    public string PathOf(string name) => Path.Combine(_directory.FullName, name);

    public void Dispose() => _directory.Delete(recursive: true);

    private static string Folder()
    {
        var directory = new DirectoryInfo(AppContext.BaseDirectory);
        while (directory.GetFiles("DEngine.sln").Length == 0) directory = directory.Parent!;
        return Path.Combine(directory.FullName, "tests", "golden");
    }
}
