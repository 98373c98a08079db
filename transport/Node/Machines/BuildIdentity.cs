using System.Diagnostics.CodeAnalysis;
using System.IO.Hashing;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using DEngine.Core.StateMachine;

namespace DEngine.StateMachines;

/// <summary>
/// Identifies the compiled code of a state machine. Its handlers can call any of the application's assemblies, so the identity covers all of them. An unrelated
/// edit therefore changes it too, which costs only a comparison with a hash in the log. Thread-safe.
/// </summary>
internal static class BuildIdentity
{
    /// <summary>The first parts of the names of assemblies that are not the application's code. Updating them does not make a new build.</summary>
    private static readonly string[] PlatformNames = ["System", "Microsoft", "netstandard", "mscorlib", "DEngine"];

    private static readonly ConditionalWeakTable<Assembly, byte[]> Hashes = [];
    private static readonly Lazy<byte[]?> ExecutableHash = new(HashExecutable);

    /// <summary>Returns the identity, which is never 0.</summary>
    public static ulong Of(IStateMachine machine)
    {
        Type type = machine.GetType();
        byte[] code = ExecutableHash.Value ?? Hashes.GetValue(type.Assembly, HashAssemblies);
        return XxHash3.HashToUInt64([.. code, .. Encoding.UTF8.GetBytes(type.ToString())]) | 1;
    }

    /// <summary>Returns a hash of the file of a Native AOT or single-file application, which contains all of its code, and otherwise null.</summary>
    [UnconditionalSuppressMessage("SingleFile", "IL3000", Justification = "The empty location is what identifies such an application.")]
    private static byte[]? HashExecutable()
    {
        if (Assembly.GetEntryAssembly() is not { Location: "" } || Environment.ProcessPath is not { } path) return null;
        try
        {
            var hash = new XxHash3();
            using FileStream file = File.OpenRead(path);
            hash.Append(file);
            return hash.GetCurrentHash();
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Hashes the module version IDs of an assembly, of the entry assembly, and of everything that they reference.</summary>
    private static byte[] HashAssemblies(Assembly root)
    {
        List<Assembly> all = [.. new[] { root, Assembly.GetEntryAssembly() }.OfType<Assembly>().Distinct()];
        for (int i = 0; i < all.Count; i++) all.AddRange([.. ReferencesOf(all[i]).Select(TryLoad).OfType<Assembly>().Except(all)]);
        return XxHash3.Hash([.. all.SelectMany(static assembly => assembly.ManifestModule.ModuleVersionId.ToByteArray())]);
    }

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "An assembly that has been trimmed away has no code to identify.")]
    private static IEnumerable<AssemblyName> ReferencesOf(Assembly assembly)
    {
        try
        {
            return assembly.GetReferencedAssemblies().Where(static name => !PlatformNames.Contains(name.Name?.Split('.')[0]));
        }
        catch (PlatformNotSupportedException)
        {
            // Native AOT keeps no references.
            return [];
        }
    }

    private static Assembly? TryLoad(AssemblyName name)
    {
        try
        {
            return Assembly.Load(name);
        }
        catch (Exception missing) when (missing is IOException or BadImageFormatException)
        {
            return null;
        }
    }
}
