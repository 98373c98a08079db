using System.Text.RegularExpressions;
using System.Xml.Linq;
using DEngine.Tidy.Assemblies;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace DEngine.Tidy;

/// <summary>Checks the XML comments of the public API. An IDE shows the comment of one member at a time, so each must make sense alone.</summary>
public sealed partial class IntelliSenseTests
{
    /// <summary>The implicit usings of the Web SDK.</summary>
    private static readonly SyntaxTree Usings = CSharpSyntaxTree.ParseText(string.Concat(
        from name in (string[])
        [
            "System", "System.Collections.Generic", "System.IO", "System.Linq", "System.Net.Http",
            "System.Net.Http.Json", "System.Threading", "System.Threading.Tasks",
            "Microsoft.AspNetCore.Builder", "Microsoft.AspNetCore.Hosting", "Microsoft.AspNetCore.Http", "Microsoft.AspNetCore.Routing",
            "Microsoft.Extensions.Configuration", "Microsoft.Extensions.DependencyInjection", "Microsoft.Extensions.Hosting", "Microsoft.Extensions.Logging",
        ]
        select $"global using {name};"));

    [Fact]
    public void Every_visible_member_has_a_summary_that_stands_alone()
    {
        Findings.MustBeExcepted(
            from visible in VisibleApi.Symbols
            where visible.Symbol is not ({ IsOverride: true } or IMethodSymbol { MethodKind: MethodKind.Constructor, Parameters: [] })
            where visible.Comment?.Element("inheritdoc") is null
            let summary = visible.Comment?.Element("summary")?.Value.Trim()
            where string.IsNullOrEmpty(summary) || RefersToNeighbor().IsMatch(summary)
            select new Finding(visible.Id, summary ?? "has no summary"),
            "A summary must make sense without the members next to it.");
    }

    [Fact]
    public void Every_example_compiles_as_a_program()
    {
        (string Id, string Code)[] examples =
            [.. from visible in VisibleApi.Symbols from code in visible.Comment?.Elements("example").Elements("code") ?? [] select (visible.Id, code.Value)];
        Assert.NotEmpty(examples);
        Findings.MustBeExcepted(
            from example in examples
            from diagnostic in VisibleApi.Application.AddSyntaxTrees(Usings, CSharpSyntaxTree.ParseText(example.Code)).GetDiagnostics()
            where diagnostic.Severity >= DiagnosticSeverity.Warning && diagnostic.Location.IsInSource
            select new Finding(example.Id, diagnostic.ToString()),
            "A user must be able to paste an example into Program.cs.");
    }

    [GeneratedRegex(@"^(The same|Likewise|As above|Of the|Null:)")]
    private static partial Regex RefersToNeighbor();
}
