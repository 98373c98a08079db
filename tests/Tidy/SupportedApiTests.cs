using System.ComponentModel;
using System.Reflection;
using System.Text.RegularExpressions;
using DEngine.Tidy.Assemblies;

namespace DEngine.Tidy;

/// <summary>IntelliSense offers an application the types that docs/reference/api.md names, and no others.</summary>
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
    public void Every_public_type_is_on_the_page_or_hidden()
    {
        Findings.MustBeExcepted(
            from type in Types
            where !IsHidden(type) && !Listed.Any(entry => Names(entry, type))
            select new Finding(TypeText.FullName(type), "is neither listed nor hidden"),
            $"Make a type internal, name it in {Page}, or give it [EditorBrowsable(EditorBrowsableState.Never)].");
    }

    [Fact]
    public void Every_name_on_the_page_is_a_visible_type()
    {
        Findings.MustBeExcepted(
            from entry in Listed
            where !Types.Any(type => Names(entry, type) && !IsHidden(type))
            select new Finding($"{entry.Namespace}.{entry.Name}", "is hidden or does not exist"),
            $"Every type that {Page} lists must be visible to applications.");
    }

    [Fact]
    public void No_visible_type_exposes_a_hidden_one()
    {
        Findings.MustBeExcepted(
            from type in Types
            where !IsHidden(type)
            from exposed in ExposedBy(type).SelectMany(WithComponentTypes).Distinct()
            where Types.Contains(exposed) && IsHidden(exposed)
            select new Finding(TypeText.FullName(type), $"exposes {TypeText.FullName(exposed)}"),
            "An application must be able to see the types of the members that it uses.");
    }

    private static bool Names((string Namespace, string Name) entry, Type type) =>
        type.DeclaringType is { } outer
            ? Names(entry, outer)
            : entry.Namespace == type.Namespace && (entry.Name == All || entry.Name == type.Name.Split('`')[0]);

    private static bool IsHidden(MemberInfo member) =>
        member.GetCustomAttribute<EditorBrowsableAttribute>(inherit: false)?.State == EditorBrowsableState.Never
        || (member.DeclaringType is { } outer && IsHidden(outer));

    private static IEnumerable<Type> ExposedBy(Type type) =>
        type.GetMembers(ApiText.Declared).Where(member => !IsHidden(member)).SelectMany(member => member switch
        {
            MethodBase method when ApiText.IsVisible(method) =>
                method.GetParameters().Select(parameter => parameter.ParameterType).Append((method as MethodInfo)?.ReturnType ?? type),
            FieldInfo field when ApiText.IsVisible(field) => [field.FieldType],
            _ => [],
        }).Concat(type.GetInterfaces()).Append(type.BaseType ?? type);

    private static IEnumerable<Type> WithComponentTypes(Type type) =>
        type.HasElementType ? WithComponentTypes(type.GetElementType()!)
        : type.IsConstructedGenericType ? type.GetGenericArguments().SelectMany(WithComponentTypes).Append(type.GetGenericTypeDefinition())
        : [type];

    [GeneratedRegex(@"^\| `(?<namespace>[\w.]+)` \| (?<types>[^|]+) \|", RegexOptions.Multiline)]
    private static partial Regex Row();
}
