using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace DEngine.Tidy.Assemblies;

/// <summary>A public type or member, with its XML comment if it has one.</summary>
internal sealed record VisibleSymbol(string Id, ISymbol Symbol, XElement? Comment);

/// <summary>The libraries as an application's compiler and IDE see them.</summary>
internal static class VisibleApi
{
    /// <summary>An empty program that references every library and the frameworks.</summary>
    public static CSharpCompilation Application { get; } = CSharpCompilation.Create(
        "application",
        references: from path in ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
                    where Path.GetFileName(path) is not ("dengine.dll" or "dengine-sim.dll" or "DEngine.Tidy.dll")
                    select MetadataReference.CreateFromFile(path),
        options: new CSharpCompilationOptions(OutputKind.ConsoleApplication, nullableContextOptions: NullableContextOptions.Enable));

    public static IReadOnlyList<VisibleSymbol> Symbols { get; } = [.. PublicApiTests.Names.SelectMany(SymbolsOf)];

    private static IEnumerable<VisibleSymbol> SymbolsOf(string library)
    {
        ILookup<string, XElement> comments =
            XDocument.Load(Path.Combine(AppContext.BaseDirectory, $"{library}.xml"))
                .Descendants("member").ToLookup(member => (string)member.Attribute("name")!);
        return from symbol in Below(Application.SourceModule.ReferencedAssemblySymbols.Single(assembly => assembly.Name == library).GlobalNamespace)
               let id = symbol.GetDocumentationCommentId()!
               select new VisibleSymbol(id, symbol, comments[id].FirstOrDefault());
    }

    private static IEnumerable<ISymbol> Below(INamespaceOrTypeSymbol parent) => parent.GetMembers().SelectMany(member => member switch
    {
        INamespaceSymbol inner => Below(inner),
        _ when !IsVisible(member) => [],
        INamedTypeSymbol { TypeKind: not TypeKind.Delegate } type => Below(type).Prepend(type),
        _ => [member],
    });

    private static bool IsVisible(ISymbol symbol) =>
        symbol.DeclaredAccessibility is Accessibility.Public or Accessibility.Protected or Accessibility.ProtectedOrInternal
        && symbol is not (IMethodSymbol { AssociatedSymbol: not null } or IFieldSymbol { Name: "value__" })
        && !symbol.GetAttributes().Any(attribute => attribute.AttributeClass?.Name is "CompilerGeneratedAttribute");
}
