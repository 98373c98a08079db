using System.Collections.Concurrent;
using System.Diagnostics;

namespace DEngine.Server.Tests.Etcd.Support;

/// <summary>Finds the third-party programs and libraries that the tests run.</summary>
internal static class Programs
{
    private static readonly ConcurrentDictionary<string, string?> Found = new();

    /// <summary>
    /// The path of a program, such as "etcdctl"; or of the interpreter that has a library, such as "python3:etcd3" or "node:etcd3". Null if there is none.
    /// </summary>
    public static string? Find(string need) => Found.GetOrAdd(need, _ => need.Split(':') switch
    {
        ["python3", string module] =>
            Candidates("python3").FirstOrDefault(python => Succeeds(python, "-c", $"import importlib.util as u; exit(not u.find_spec('{module}'))")),
        ["node", string module] => Candidates("node").FirstOrDefault(node => Succeeds(node, "-e", $"require.resolve('{module}')")),
        _ => Candidates(need).FirstOrDefault(),
    });

    /// <summary>Returns the reason to skip a test, or null if everything it needs is installed.</summary>
    public static string? Missing(string[] needs) => needs.FirstOrDefault(need => Find(need) is null) is { } missing
        ? $"{missing.Replace(":", "'s library ", StringComparison.Ordinal)} is not installed; `make release-check` installs it"
        : null;

    private static IEnumerable<string> Candidates(string name)
    {
        // Debian keeps PostgreSQL's server programs out of PATH.
        const string PostgreSql = "/usr/lib/postgresql";
        string[] versions = Directory.Exists(PostgreSql) ? Directory.GetDirectories(PostgreSql) : [];
        return (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Concat(versions.Select(version => Path.Combine(version, "bin")))
            .Select(directory => Path.Combine(directory, name)).Where(File.Exists);
    }

    private static bool Succeeds(string program, params string[] arguments)
    {
        using Process process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true })!;
        _ = process.StandardError.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0;
    }
}

/// <summary>A test that is skipped, with a reason, if one of the given <see cref="Programs"/> is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class FactWithAttribute(params string[] needs) : FactAttribute
{
    public override string? Skip => Programs.Missing(needs);
}

/// <inheritdoc cref="FactWithAttribute"/>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class TheoryWithAttribute(params string[] needs) : TheoryAttribute
{
    public override string? Skip => Programs.Missing(needs);
}
