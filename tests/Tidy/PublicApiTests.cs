using System.Reflection;
using DEngine.Tidy.Assemblies;

namespace DEngine.Tidy;

/// <summary>
/// The public surface of each package is listed under docs/api, so that a change shows in review. The build checks released signatures against
/// docs/api/released (Directory.Build.targets); the tests here cover what its analyzer does not see.
/// </summary>
public sealed class PublicApiTests
{
    internal static readonly string[] Names =
    [
        "DEngine.Protocol", "DEngine.Client", "DEngine.Core", "DEngine.Storage", "DEngine.Storage.Faster",
        "DEngine.Testing", "DEngine.Runtime", "DEngine.Network", "DEngine.Hosting", "DEngine.AspNetCore", "DEngine.Etcd", "DEngine.S3", "DEngine.Simulation",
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

    [Theory]
    [MemberData(nameof(Libraries))]
    public void A_released_type_keeps_its_shape_and_adds_no_required_members(string assembly)
    {
        string path = $"docs/api/released/{assembly}/Shapes.txt";
        Assembly library = Assembly.Load(assembly);

        // To users, a forwarded type is still part of this library.
        Type[] types = [.. ApiText.TypesOf(library), .. library.GetForwardedTypes()];
        string[] demands = [.. types.SelectMany(TypeShape.Demands)];
        string[] now = [.. types.SelectMany(TypeShape.Offers).Union(demands).Order(StringComparer.Ordinal)];
        bool isRecording = Environment.GetEnvironmentVariable("DENGINE_RECORD_RELEASE") == "1";
        string[] released = isRecording && !Repository.Exists(path) ? [] : Repository.Read(path).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        HashSet<string> releasedTypes = [.. released.Select(TypeShape.NameIn)];

        Findings.MustBeExcepted(
            [
                .. released.Except(now).Where(line => !TypeShape.IsDemand(line)).Select(line => new Finding("no longer true", line)),
                .. demands.Except(released).Where(line => releasedTypes.Contains(TypeShape.NameIn(line))).Select(line => new Finding("new", line)),
            ],
            $"A program written against a release must still compile ({path}). Undo the change; give a new member of an interface a default body.");
        if (isRecording) Repository.Write(path, string.Join('\n', now) + '\n');
    }

    /// <summary>The analyzer would treat a "*REMOVED*..." line in this file as permission to break a signature.</summary>
    [Fact]
    public void No_released_signature_is_waived() => Assert.Empty(Repository.Read("docs/api/released/PublicAPI.Unshipped.txt"));
}
