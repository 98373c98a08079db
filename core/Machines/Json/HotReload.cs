using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Reflection.Metadata;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

[assembly: MetadataUpdateHandler(typeof(DEngine.Core.StateMachine.Json.HotReload))]

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Notifies state machines of .NET hot reloads. It is used only if <see cref="MetadataUpdater.IsSupported"/>, which is false in a trimmed or Native AOT
/// application. Thread-safe.
/// </summary>
internal static class HotReload
{
    private const string NeverTrimmed = "Hot reload is not available in a trimmed application.";
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The members that each type had when it was first used. Some caches of types last as long as the process, so these are never updated.</summary>
    private static readonly ConcurrentDictionary<Type, string> FirstMembers = new();
    private static readonly ConditionalWeakTable<StoredTypes, object?> Subscribers = [];

    /// <summary>Notifies a state machine's types of each later update, without keeping them alive.</summary>
    public static void Subscribe(StoredTypes types) => Subscribers.TryAdd(types, null);

    /// <summary>Returns whether a type's members differ from those at the first call for that type. A changed method body is no difference.</summary>
    public static bool HasChanged(Type type) => DescribeMembers(type) is var members && FirstMembers.GetOrAdd(type, members) != members;

    /// <summary>The hot reload agent calls this method by name, after it has cleared the caches of reflection and of System.Text.Json.</summary>
    /// <param name="updatedTypes">The updated types, or null if any type may have been updated.</param>
    internal static void UpdateApplication(Type[]? updatedTypes)
    {
        foreach ((StoredTypes types, _) in Subscribers) types.OnHotReload(updatedTypes);
    }

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = NeverTrimmed)]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = NeverTrimmed)]
    private static string DescribeMembers(Type type)
    {
        List<MemberInfo> members = [.. type.GetConstructors(Declared)];
        if (type.IsEnum) members.AddRange(type.GetFields(BindingFlags.Static | BindingFlags.Public));
        for (Type? level = type; level is not null; level = level.BaseType)
            members.AddRange([level, .. level.GetFields(Declared), .. level.GetProperties(Declared & ~BindingFlags.NonPublic)]);
        return string.Join('\n', members.Select(Describe).Order(StringComparer.Ordinal));
    }

    private static string Describe(MemberInfo member)
    {
        IEnumerable<string> parameters = ((member as ConstructorInfo)?.GetParameters() ?? [])
            .Select(static parameter => string.Create(CultureInfo.InvariantCulture, $"{parameter.Name}={parameter.RawDefaultValue}"));
        IEnumerable<CustomAttributeData> attributes = member.CustomAttributes.Where(static attribute =>
            attribute.AttributeType.IsAssignableTo(typeof(JsonAttribute)) || attribute.AttributeType == typeof(MessageNameAttribute));
        return $"{member} {string.Join(' ', parameters)} {string.Join(' ', attributes)}";
    }
}
