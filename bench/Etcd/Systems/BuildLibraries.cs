using System.Reflection;
using System.Runtime.Loader;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>
/// Runs this program's code on the DEngine libraries in a directory, so that every build gets the same load. That code may use only released APIs.
/// </summary>
internal sealed class BuildLibraries(string directory) : AssemblyLoadContext
{
    /// <summary>Calls a public static method. Its parameters and its result must be types of .NET itself.</summary>
    public static T Call<T>(string directory, Type type, string method, params object?[] arguments)
    {
        Assembly bench = new BuildLibraries(Path.GetFullPath(directory)).LoadFromAssemblyPath(type.Assembly.Location);
        return (T)bench.GetType(type.FullName!)!.GetMethod(method)!.Invoke(null, BindingFlags.DoNotWrapExceptions, binder: null, arguments, culture: null)!;
    }

    protected override Assembly? Load(AssemblyName name) =>
        name.Name!.StartsWith("DEngine", StringComparison.Ordinal) ? LoadFromAssemblyPath(Path.Combine(directory, $"{name.Name}.dll")) : null;
}
