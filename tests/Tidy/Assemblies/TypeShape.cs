using System.Reflection;
using System.Runtime.CompilerServices;

namespace DEngine.Tidy.Assemblies;

/// <summary>
/// Describes the properties of a public type that programs rely on, beyond the signatures that the build checks. Each line begins with the type's name
/// and a colon.
/// </summary>
internal static class TypeShape
{
    public static string NameIn(string line) => line[..line.IndexOf(':', StringComparison.Ordinal)];

    public static bool IsDemand(string line) => line.Contains(": demands ", StringComparison.Ordinal) || line.Contains(": requires ", StringComparison.Ordinal);

    /// <summary>Returns the facts whose removal breaks a program: the kind of type, the types that it converts to, and its constraints.</summary>
    public static IEnumerable<string> Offers(Type type)
    {
        var facts = new List<string> { $"is {ApiText.KindOf(type)}{Constraints(type.GetGenericArguments())}" };
        if (type.IsEnum)
        {
            facts.Add($"is stored as {TypeText.Name(type.GetEnumUnderlyingType())}");
        }
        else
        {
            for (Type? parent = type.BaseType; parent is not null && parent != typeof(object) && parent != typeof(ValueType); parent = parent.BaseType)
                facts.Add($"extends {TypeText.Name(parent)}");
            facts.AddRange(
                type.GetInterfaces().Except(type.BaseType?.GetInterfaces() ?? []).Where(i => i.IsVisible).Select(i => $"implements {TypeText.Name(i)}"));
        }

        facts.AddRange(
            from method in type.GetMethods(ApiText.Declared)
            where method.IsGenericMethod && (method.IsPublic || method.IsFamily)
            select $"has {ApiText.Signature(method)}{Constraints(method.GetGenericArguments())}");
        return Lines(type, facts);
    }

    /// <summary>Returns the members that a program must implement or set, including inherited ones. Adding one breaks the program.</summary>
    public static IEnumerable<string> Demands(Type type)
    {
        const BindingFlags All = ApiText.Declared & ~BindingFlags.DeclaredOnly;
        Type[] sources = type.IsInterface ? [type, .. type.GetInterfaces()] : [type];
        return Lines(type, [
            .. sources.SelectMany(source => source.GetMethods(All)).Where(method => method.IsAbstract).Select(method => $"demands {ApiText.Signature(method)}"),
            .. type.GetMembers(All).Where(member => member is not Type && member.IsDefined(typeof(RequiredMemberAttribute)))
                .Select(member => $"requires {member.Name}"),
        ]);
    }

    private static IEnumerable<string> Lines(Type type, IEnumerable<string> facts) => facts.Select(fact => $"{TypeText.FullName(type)}: {fact}");

    private static string Constraints(Type[] parameters) => string.Concat(
        from parameter in parameters
        let flags = parameter.GenericParameterAttributes
        let all = parameter.GetGenericParameterConstraints().Select(TypeText.Name).Concat(flags == GenericParameterAttributes.None ? [] : [flags.ToString()])
        where all.Any()
        select $" where {parameter.Name} is {string.Join(", ", all)}");
}
