using System.Reflection;
using System.Runtime.CompilerServices;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;

namespace DEngine.Hosting.Tests.Configuration;

public sealed class SchemaTests
{
    [Fact]
    public void Each_field_is_in_the_schema_once_and_has_a_summary()
    {
        Assert.Distinct(ConfigurationSchema.Fields.Select(f => f.Path), StringComparer.OrdinalIgnoreCase);
        Assert.All(ConfigurationSchema.Fields, f => Assert.EndsWith(".", f.Summary, StringComparison.Ordinal));
        Assert.All(ConfigurationSchema.Fields, f => Assert.DoesNotContain("__", f.Path, StringComparison.Ordinal));
    }

    /// <summary>An option without a field could not be set from any file.</summary>
    [Fact]
    public void There_are_as_many_fields_as_options()
    {
        int options = typeof(DEngineOptions).GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Sum(section => section.PropertyType.IsValueType ? 1 : section.PropertyType.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Count(option => option.PropertyType != typeof(TlsCertificates)));
        Assert.Equal(options, ConfigurationSchema.Fields.Count);
    }

    [Fact]
    public void The_nearest_name_has_the_smallest_edit_distance_and_tolerates_the_wrong_table()
    {
        string Nearest(string name) => NearestName.Of(name, ConfigurationSchema.Fields.Select(f => f.Path));
        Assert.Equal("cluster.node_id", Nearest("cluster.nodeid"));
        Assert.Equal("cluster.node_id", Nearest("cluster.NODE_ID"));
        Assert.Equal("cluster.node_id", Nearest("node_id"));
        Assert.Equal("cluster.initial_cluster", Nearest("cluster.initial_cluster_size"));
        Assert.Equal("raft.read_consistency.lease_duration_ms", Nearest("raft.lease_duration_ms"));
        Assert.Equal("raft.persistence.flush_workers", Nearest("raft.persistence.flush_worker"));
    }

    [Theory]
    [InlineData("", "", 0)]
    [InlineData("abc", "", 3)]
    [InlineData("", "abc", 3)]
    [InlineData("kitten", "sitting", 3)]
    [InlineData("flaw", "lawn", 2)]
    public void Distance_counts_insertions_deletions_and_replacements(string from, string to, int expected) =>
        Assert.Equal(expected, NearestName.Distance(from, to));

    /// <summary>Run once with DENGINE_REWRITE=1 to regenerate the page.</summary>
    [Fact]
    public void The_reference_page_matches_the_schema()
    {
        string page = Path.Combine(Repository(), "docs", "reference", "configuration.md");
        if (Environment.GetEnvironmentVariable("DENGINE_REWRITE") == "1")
        {
            _ = Directory.CreateDirectory(Path.GetDirectoryName(page)!);
            File.WriteAllText(page, ConfigurationReference.ToMarkdown());
        }
        Assert.Equal(ConfigurationReference.ToMarkdown(), File.ReadAllText(page));
    }

    [Fact]
    public void The_reference_page_has_every_field()
    {
        string page = ConfigurationReference.ToMarkdown();
        Assert.All(ConfigurationSchema.Fields, f =>
            Assert.Contains($"{f.Path[(f.Path.LastIndexOf('.') + 1)..]}` | `{f.Option.Replace('.', ':')}` |", page, StringComparison.Ordinal));
        Assert.Contains("| `election.election_timeout_min` | `Election:ElectionTimeoutMinMs` | `1000` | 10 to 60000 ms |", page, StringComparison.Ordinal);
        Assert.Contains("| `status` | `Status` | `\"active\"` |", page, StringComparison.Ordinal);
    }

    [Fact]
    public void Copying_a_default_from_the_reference_page_changes_nothing()
    {
        string[] rows = ConfigurationReference.ToMarkdown().Split('\n');
        Assert.All(ConfigurationSchema.Fields.Where(field => field.Path != FieldPaths.Temporary), field =>
        {
            string[] names = field.Option.Split('.');
            object section = typeof(DEngineOptions).GetProperty(names[0])!.GetValue(new DEngineOptions())!;
            PropertyInfo option = section.GetType().GetProperty(names[1])!;
            object?[] unset = StateOf(section);
            option.SetValue(section, option.GetValue(section));
            bool isAutomatic = rows.Any(row => row.Contains($"`{names[0]}:{names[1]}` | automatic |", StringComparison.Ordinal));
            Assert.True(isAutomatic != unset.SequenceEqual(StateOf(section)), field.Path);
        });

        static object?[] StateOf(object section) =>
            [.. section.GetType().GetFields(BindingFlags.NonPublic | BindingFlags.Instance).Select(field => field.GetValue(section))];
    }

    private static string Repository([CallerFilePath] string source = "")
    {
        DirectoryInfo? directory = new(File.Exists(source) ? Path.GetDirectoryName(source)! : AppContext.BaseDirectory);
        while (directory is not null && !File.Exists(Path.Combine(directory.FullName, "DEngine.sln")))
            directory = directory.Parent;
        return directory?.FullName ?? throw new InvalidOperationException("the tests do not run inside the repository");
    }
}
