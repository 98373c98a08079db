using DEngine.Server.Tests.Etcd.Support;

namespace DEngine.Server.Tests.Kubernetes.Chart;

/// <summary>The real helm. It sees none of the developer's settings, and so no cluster but the one that its arguments name.</summary>
internal static class Helm
{
    public const string Program = "helm";

    public static string Chart => PathOf("examples", "deployment", "chart");

    /// <summary>A file of the repository.</summary>
    public static string PathOf(params string[] names)
    {
        string root = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(root, "DEngine.sln"))) root = Path.GetDirectoryName(root)!;
        return Path.Combine([root, .. names]);
    }

    /// <summary>Copies the chart into a new directory.</summary>
    public static void CopyChart(string target)
    {
        Directory.CreateDirectory(Path.Combine(target, "templates"));
        foreach (string file in Directory.GetFiles(Chart, "*", SearchOption.AllDirectories))
            File.Copy(file, Path.Combine(target, Path.GetRelativePath(Chart, file)));
    }

    /// <param name="home">A directory for its own files.</param>
    /// <param name="arguments">Its command.</param>
    public static Tool Start(string home, params string[] arguments) => new("env", ["-i", $"HOME={home}", Programs.Find(Program)!, .. arguments]);

    /// <returns>Helm's standard output.</returns>
    public static async Task<string> RunAsync(string home, params string[] arguments)
    {
        using Tool helm = Start(home, arguments);
        Assert.True(await helm.EndAsync() == 0, $"{helm}");
        return helm.Out;
    }
}
