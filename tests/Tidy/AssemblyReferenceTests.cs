using DEngine.Tidy.Assemblies;

namespace DEngine.Tidy;

/// <summary>
/// Checks the dependencies between modules (docs/internals/architecture.md). They are read from the compiled assemblies, so that an indirect project
/// reference cannot bypass the rules.
/// </summary>
public sealed class AssemblyReferenceTests
{
    /// <summary>The DEngine assemblies that each DEngine assembly may reference.</summary>
    private static readonly Dictionary<string, string[]> MayReferTo = new()
    {
        ["DEngine.Protocol"] = [],
        ["DEngine.Client"] = ["DEngine.Protocol"],
        ["DEngine.Core"] = ["DEngine.Protocol"],
        ["DEngine.Storage"] = ["DEngine.Protocol", "DEngine.Core"],
        ["DEngine.Storage.Faster"] = ["DEngine.Protocol", "DEngine.Core", "DEngine.Storage"],
        ["DEngine.Testing"] = ["DEngine.Protocol", "DEngine.Core", "DEngine.Storage"],
        ["DEngine.Simulation"] = ["DEngine.Protocol", "DEngine.Core", "DEngine.Storage", "DEngine.Testing"],
        ["DEngine.Hosting"] =
        [
            "DEngine.Protocol", "DEngine.Client", "DEngine.Core", "DEngine.Storage",
            "DEngine.Storage.Faster", "DEngine.Extensions.Hosting",
        ],
        ["DEngine.AspNetCore"] =
        [
            "DEngine.Protocol", "DEngine.Client", "DEngine.Core", "DEngine.Hosting", "DEngine.Extensions.Hosting",
        ],
        ["DEngine.Etcd"] =
        [
            "DEngine.Protocol", "DEngine.Client", "DEngine.Core", "DEngine.Storage",
            "DEngine.Hosting", "DEngine.AspNetCore",
        ],
        ["DEngine.S3"] = ["DEngine.Client", "DEngine.Storage", "DEngine.Hosting"],
        ["DEngine.Sqlite"] = ["DEngine.Protocol", "DEngine.Client", "DEngine.Core", "DEngine.Storage", "DEngine.Hosting"],
        ["DEngine.EntityFrameworkCore"] = ["DEngine.Protocol", "DEngine.Client", "DEngine.Core", "DEngine.Hosting", "DEngine.Sqlite"],
        ["DEngine.Extensions.Caching"] = ["DEngine.Protocol", "DEngine.Client"],
        ["DEngine.Extensions.Configuration"] = ["DEngine.Protocol", "DEngine.Client"],
        ["DEngine.Extensions.DataProtection"] = ["DEngine.Protocol", "DEngine.Client"],
        ["DEngine.Extensions.DistributedLock"] = ["DEngine.Protocol", "DEngine.Client"],
        ["DEngine.Extensions.Hosting"] = ["DEngine.Protocol", "DEngine.Client"],
        ["DEngine.Extensions.Orleans"] = ["DEngine.Protocol", "DEngine.Client"],
        ["DEngine.Aspire.Client"] = ["DEngine.Protocol", "DEngine.Client", "DEngine.Extensions.Hosting"],
        ["DEngine.Aspire.Hosting"] = [],
        ["dengine"] =
        [
            "DEngine.Protocol", "DEngine.Client", "DEngine.Core", "DEngine.Storage",
            "DEngine.Hosting", "DEngine.AspNetCore", "DEngine.Etcd", "DEngine.S3", "DEngine.Sqlite",
        ],
        ["dengine-sim"] = ["DEngine.Protocol", "DEngine.Core", "DEngine.Storage", "DEngine.Simulation"],
    };

    /// <summary>The name prefixes of the external assemblies that each assembly may reference.</summary>
    private static readonly Dictionary<string, string[]> MayUse = new()
    {
        ["DEngine.Protocol"] = ["System."],
        ["DEngine.Client"] = ["System.", "Microsoft.Win32.Primitives"],
        ["DEngine.Core"] = ["System."],
        ["DEngine.Storage"] = ["System.", "Microsoft.Win32.Primitives"],
        ["DEngine.Storage.Faster"] = ["System.", "FASTER.core", "Microsoft.Extensions.Logging.Abstractions"],
        ["DEngine.Testing"] = ["System."],
        ["DEngine.Simulation"] = ["System."],
        ["DEngine.Hosting"] = ["System.", "Microsoft.Extensions.", "Microsoft.Win32.Primitives", "Tomlyn"],
        ["DEngine.AspNetCore"] = ["System.", "Microsoft.AspNetCore.", "Microsoft.Extensions.", "Microsoft.Win32.Primitives"],
        ["DEngine.Etcd"] = ["System.", "Microsoft.AspNetCore.", "Microsoft.Extensions.", "Microsoft.Win32.Primitives", "Google.Protobuf", "Grpc."],
        ["DEngine.S3"] = ["System.", "Microsoft.Extensions.", "AWSSDK."],
        ["DEngine.Sqlite"] = ["System.", "Microsoft.Extensions.", "Microsoft.Data.Sqlite", "SQLitePCLRaw.core"],
        ["DEngine.EntityFrameworkCore"] = ["System.", "Microsoft.Extensions.", "Microsoft.Data.Sqlite", "Microsoft.EntityFrameworkCore", "SQLitePCLRaw.core"],
        ["DEngine.Extensions.Caching"] = ["System.", "Microsoft.Extensions."],
        ["DEngine.Extensions.Configuration"] = ["System.", "Microsoft.Extensions."],
        ["DEngine.Extensions.DataProtection"] = ["System.", "Microsoft.Extensions.", "Microsoft.AspNetCore.DataProtection"],
        ["DEngine.Extensions.DistributedLock"] = ["System.", "Microsoft.Extensions.", "DistributedLock.Core"],
        ["DEngine.Extensions.Hosting"] = ["System.", "Microsoft.Extensions."],
        ["DEngine.Extensions.Orleans"] = ["System.", "Microsoft.Extensions.", "Orleans."],
        ["DEngine.Aspire.Client"] = ["System.", "Microsoft.Extensions.", "OpenTelemetry"],
        ["DEngine.Aspire.Hosting"] = ["System.", "Microsoft.Extensions.", "Aspire.Hosting"],
        ["dengine"] =
        [
            "System.", "Microsoft.AspNetCore.", "Microsoft.Extensions.", "Microsoft.Win32.Primitives",
            "Spectre.Console", "Google.Protobuf", "Grpc.", "OpenTelemetry", "Microsoft.Data.Sqlite",
        ],
        ["dengine-sim"] = ["System.", "Spectre.Console"],
    };

    public static TheoryData<string> Assemblies => [.. MayReferTo.Keys];

    [Theory]
    [MemberData(nameof(Assemblies))]
    public void An_assembly_references_only_its_allowed_DEngine_assemblies(string name)
    {
        Assert.True(CompiledAssembly.Exists(name), $"{name}.dll is not in the test's directory. Has the project been renamed?");
        Findings.MustBeExcepted(
            from other in CompiledAssembly.Read(name).Assemblies
            where IsOurs(other) && !MayReferTo[name].Contains(other)
            select new Finding(name, $"references {other}; allowed: {string.Join(", ", MayReferTo[name])}"),
            "protocol <- core <- storage <- storage/Faster, protocol <- client, storage/Testing <- simulation, "
            + "all of these but the simulation <- hosting <- AspNetCore <- Etcd <- server, hosting <- S3 <- server.");
    }

    [Theory]
    [MemberData(nameof(Assemblies))]
    public void An_assembly_references_only_its_allowed_external_assemblies(string name)
    {
        Findings.MustBeExcepted(
            from other in CompiledAssembly.Read(name).Assemblies
            where !IsOurs(other) && !MayUse[name].Any(prefix => other.StartsWith(prefix, StringComparison.Ordinal))
            select new Finding(name, $"references {other}; allowed: {string.Join(", ", MayUse[name])}"),
            "Each external dependency must be allowed explicitly for the assembly that uses it.");
    }

    [Fact]
    public void Every_DEngine_assembly_has_a_list_of_allowed_references()
    {
        Findings.MustBeExcepted(
            from path in Directory.EnumerateFiles(AppContext.BaseDirectory, "*.dll")
            let name = Path.GetFileNameWithoutExtension(path)
            where IsOurs(name) && name != "DEngine.Tidy" && !MayReferTo.ContainsKey(name)
            select new Finding(name, "is new; list its allowed references in this test"),
            "Every reference between assemblies must be allowed explicitly.");
    }

    private static bool IsOurs(string name) =>
        name.StartsWith("DEngine.", StringComparison.Ordinal) || name.StartsWith("dengine", StringComparison.Ordinal);
}
