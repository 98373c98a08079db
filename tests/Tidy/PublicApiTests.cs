using System.Reflection;
using DEngine.Tidy.Assemblies;

namespace DEngine.Tidy;

/// <summary>The public surface of each package is listed under docs/api, so that a change shows in review.</summary>
public sealed class PublicApiTests
{
    internal static readonly string[] Names =
    [
        "DEngine.Protocol", "DEngine.Client", "DEngine.Core", "DEngine.Storage", "DEngine.Storage.Faster",
        "DEngine.Testing", "DEngine.Hosting", "DEngine.AspNetCore", "DEngine.Etcd", "DEngine.S3", "DEngine.Simulation",
        "DEngine.Sqlite", "DEngine.EntityFrameworkCore", "DEngine.Extensions.Caching", "DEngine.Extensions.Configuration", "DEngine.Extensions.DataProtection",
        "DEngine.Extensions.DistributedLock", "DEngine.Extensions.Hosting", "DEngine.Extensions.Orleans", "DEngine.Aspire.Client", "DEngine.Aspire.Hosting",
    ];

    public static TheoryData<string> Libraries => [.. Names];

    [Theory]
    [MemberData(nameof(Libraries))]
    public void The_public_API_matches_its_listing(string assembly)
    {
        string path = $"docs/api/{assembly}.txt";
        string now = ApiText.Of(Assembly.Load(assembly));
        if (Environment.GetEnvironmentVariable("DENGINE_REWRITE") == "1") Repository.Write(path, now);
        string written = Repository.Exists(path) ? Repository.Read(path) : "";
        string[] before = written.Split('\n');
        string[] after = now.Split('\n');
        var changes = before.Except(after).Select(line => $"- {line.Trim()}").Concat(after.Except(before).Select(line => $"+ {line.Trim()}")).ToList();
        Assert.True(
            written == now,
            $"{path} differs from what was compiled. If the change is intended, run 'make api' and commit the file.\n{string.Join('\n', changes)}");
    }
}
