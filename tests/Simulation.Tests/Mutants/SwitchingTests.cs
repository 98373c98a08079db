using System.Reflection;
using DEngine.Mutants;
using DEngine.Mutants.Switching;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace DEngine.Simulation.Tests.Mutants;

[Trait("Size", "Medium")]
public sealed class SwitchingTests
{
    [Fact]
    public void A_mutant_that_is_enabled_by_its_switch_behaves_like_the_mutated_source()
    {
        var file = new SourceFile("core/B.cs", """
            public static class B
            {
                static int _field = 1;
                static int Twice => _field * 2;
                static void Set(object to) => _field = to is int number ? number : 0;
                public static string M(int a, int b)
                {
                    Set(a);
                    return $"{Twice + b}";
                }
            }
            """);
        Mutant[] mutants = [Of("* 2", "* 3"), Of("* 2", "* 4"), Of("number : 0", "-number : 0"), Of("Twice + b", "Twice - b")];
        SwitchedMutant[] sites = [.. mutants.Select(mutant => SwitchedMutant.Of(mutant, _ => file)!)];
        MethodInfo switched = Compile(SwitchedMutant.Sources(sites)[file.Path]);
        Assert.Equal("13", switched.Invoke(null, [5, 3]));
        foreach ((int site, Mutant mutant) in mutants.Index())
        {
            Switches.On = site;
            Assert.Equal(Compile(mutant.Edits[0].ApplyTo(file.Text)).Invoke(null, [5, 3]), switched.Invoke(null, [5, 3]));
        }

        Assert.Null(SwitchedMutant.Of(Of("_field = 1", "_field = 2"), _ => file));

        Mutant Of(string old, string other) => new()
        {
            Id = "M1",
            Name = "",
            Bug = "",
            ExpectedChecker = "",
            SeenIn = "",
            Edits = [new Edit(file.Path, file.Text, file.Text.Replace(old, other, StringComparison.Ordinal))],
        };
    }

    private static MethodInfo Compile(string text)
    {
        string[] references = [typeof(object).Assembly.Location, Assembly.Load("System.Runtime").Location, typeof(Switches).Assembly.Location];
        var compilation = CSharpCompilation.Create(
            "B", [CSharpSyntaxTree.ParseText(text)], references.Select(path => MetadataReference.CreateFromFile(path)),
            new(OutputKind.DynamicallyLinkedLibrary));
        using var image = new MemoryStream();
        Assert.DoesNotContain(compilation.Emit(image).Diagnostics, found => found.Severity == DiagnosticSeverity.Error);
        return Assembly.Load(image.ToArray()).GetType("B")!.GetMethod("M")!;
    }
}
