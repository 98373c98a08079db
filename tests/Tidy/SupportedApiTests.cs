using System.Reflection;
using System.Text.RegularExpressions;
using DEngine.Tidy.Assemblies;

namespace DEngine.Tidy;

/// <summary>The public types are those that docs/reference/api.md names.</summary>
public sealed partial class SupportedApiTests
{
    private const string Page = "docs/reference/api.md";
    private const string All = "all";

    private static readonly Type[] Types = [.. PublicApiTests.Names.SelectMany(name => ApiText.TypesOf(Assembly.Load(name)))];

    private static readonly (string Namespace, string Name)[] Listed =
    [
        .. from row in Row().Matches(Repository.Read(Page))
           from name in row.Groups["types"].Value.Split(", ")
           select (row.Groups["namespace"].Value, name.Trim('`')),
    ];

    [Fact]
    public void Every_public_type_is_on_the_page()
    {
        Findings.MustBeExcepted(
            from type in Types
            where !Listed.Any(entry => Names(entry, type))
            select new Finding(TypeText.FullName(type), "is not listed"),
            $"Make the type internal, or name it in {Page}.");
    }

    [Fact]
    public void Every_name_on_the_page_is_a_public_type()
    {
        Findings.MustBeExcepted(
            from entry in Listed
            where !Types.Any(type => Names(entry, type))
            select new Finding($"{entry.Namespace}.{entry.Name}", "is not a public type"),
            $"Every type that {Page} lists must be public.");
    }

    private static bool Names((string Namespace, string Name) entry, Type type) =>
        type.DeclaringType is { } outer
            ? Names(entry, outer)
            : entry.Namespace == type.Namespace && (entry.Name == All || entry.Name == type.Name.Split('`')[0]);

    [GeneratedRegex(@"^\| `(?<namespace>[\w.]+)` \| (?<types>[^|]+) \|", RegexOptions.Multiline)]
    private static partial Regex Row();
}
