using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using DEngine.Analyzers.Determinism;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;

namespace DEngine.Analyzers.Tests;

/// <summary>Compiles an application's code, with the analyzer.</summary>
internal static class Compiler
{
    private static readonly SyntaxTree Usings = CSharpSyntaxTree.ParseText(string.Concat(
        from name in ("System System.Buffers System.Collections.Concurrent System.Collections.Frozen System.Collections.Generic System.Collections.Immutable "
            + "System.Diagnostics System.Globalization System.IO System.Linq System.Text System.Threading "
            + "Microsoft.Extensions.Configuration Microsoft.Extensions.Logging DEngine DEngine.Core.StateMachine").Split(' ')
        select $"global using {name};"));

    private static readonly MetadataReference[] Libraries =
        [.. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator).Select(path => MetadataReference.CreateFromFile(path))];

    public static CSharpCompilation Compile(string source, string name = "Application", params MetadataReference[] references)
    {
        var compilation = CSharpCompilation.Create(
            name,
            [Usings, CSharpSyntaxTree.ParseText(source)],
            [.. Libraries, .. references],
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary));
        Assert.Empty(compilation.GetDiagnostics().Where(diagnostic => diagnostic.Severity == DiagnosticSeverity.Error).Select(error => error.ToString()));
        return compilation;
    }

    public static MetadataReference Library(string source)
    {
        using var image = new MemoryStream();
        Assert.True(Compile(source, "Library").Emit(image).Success);
        return MetadataReference.CreateFromImage(image.ToArray());
    }

    public static Task<ImmutableArray<Diagnostic>> AnalyzeAsync(this Compilation compilation, bool invariantGlobalization = false) =>
        compilation.WithAnalyzers([new DeterminismAnalyzer()], new AnalyzerOptions([], new BuildProperties(invariantGlobalization)))
            .GetAnalyzerDiagnosticsAsync();

    /// <summary>Asserts that a line gets a diagnostic if and only if it ends in a comment with that diagnostic's id.</summary>
    public static async Task AssertMarkedAsync(string source, params MetadataReference[] references)
    {
        string[] lines = source.Split('\n');
        IEnumerable<string> expected = lines.Where(line => line.Contains("// DENGINE", StringComparison.Ordinal))
            .Select(line => $"{line.Trim()[^10..]}: {line.Trim()}");
        IEnumerable<string> found =
            from diagnostic in await Compile(source, references: references).AnalyzeAsync()
            orderby diagnostic.Location.SourceSpan.Start
            select $"{diagnostic.Id}: {lines[diagnostic.Location.GetLineSpan().StartLinePosition.Line].Trim()}";
        Assert.True(
            expected.SequenceEqual(found),
            $"Missing:\n{string.Join('\n', expected.Except(found))}\nUnexpected:\n{string.Join('\n', found.Except(expected))}");
    }

    /// <summary>
    /// The source of a JsonStateMachine whose Apply runs these statements. A value that they pass to Use becomes part of the reply.
    /// </summary>
    public static string Machine(string statements, string members = "", int version = 1) => $$"""
        record Order(string Name, int Count, decimal Price, double Weight, DateTime Date, ImmutableArray<string> Tags);

        class Shop(ILogger log) : JsonStateMachine<int, Order, object>(0{{(version > 0 ? $", version: {version}" : "")}})
        {
            protected override (int, object) Apply(int state, Order order, ApplyContext context)
            {
                List<object> reply = [];
                void Use(object value) => reply.Add(value);
                {{statements}}
                return (state, reply);
            }

            {{members}}
        }
        """;

    /// <summary>The members that an IStateMachine needs in addition to Apply.</summary>
    public const string OtherMembers = """
        public void Publish(long appliedIndex) { }
        public IStateCapture Capture() => null;
        public IStateRestore BeginRestore() => null;
        public void Restore(IStateRestore restore, long appliedIndex) => File.Delete(Guid.NewGuid().ToString());
        """;

    private sealed class BuildProperties(bool invariantGlobalization) : AnalyzerConfigOptionsProvider
    {
        public override AnalyzerConfigOptions GlobalOptions { get; } = new Options(invariantGlobalization);

        public override AnalyzerConfigOptions GetOptions(SyntaxTree tree) => GlobalOptions;

        public override AnalyzerConfigOptions GetOptions(AdditionalText textFile) => GlobalOptions;
    }

    private sealed class Options(bool invariantGlobalization) : AnalyzerConfigOptions
    {
        public override bool TryGetValue(string key, [NotNullWhen(true)] out string? value) =>
            (value = invariantGlobalization && key == "build_property.InvariantGlobalization" ? "true" : null) is not null;
    }
}
