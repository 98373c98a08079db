using DEngine.Configuration;
using DEngine.Configuration.Loading;

namespace DEngine.Hosting.Tests.Configuration;

/// <summary>Paths that begin with ~ or a variable.</summary>
public sealed class PathTests : IDisposable
{
    private readonly ConfigurationDirectory _place = new();

    /// <summary>A variable that is unique to this test. Taken literally, it names a directory in the working directory.</summary>
    private readonly string _variable = $"DATA_{Guid.NewGuid():N}";

    public void Dispose()
    {
        Environment.SetEnvironmentVariable(_variable, null);
        if (Directory.Exists($"${_variable}")) Directory.Delete($"${_variable}", recursive: true);
        _place.Dispose();
    }

    [Theory]
    [InlineData("~/data")]
    [InlineData("$HOME/data")]
    [InlineData("${HOME}/data")]
    [InlineData("%HOME%/data")]
    public void A_path_that_starts_with_the_home_directory_is_expanded(string directory)
    {
        ConfigurationResult result = Load(directory);
        Assert.Equal((_place.PathOf("data"), _place.PathOf("data")), (result.Options?.Cluster.DbRootDir, result.Options?.Cluster.LogDir));
        Assert.Empty(result.Notices);
    }

    [Theory]
    [InlineData("$UNSET/data", "$UNSET is not set")]
    [InlineData("~ada/data", "~ada is not a known home directory")]
    public void A_path_that_cannot_be_expanded_is_rejected_and_not_created(string directory, string cause)
    {
        Assert.Equal([$"\"{directory}\", and {cause}", $"\"{directory}\", and {cause}"], Load(directory).Mistakes.Select(m => m.Found));
        Assert.False(Directory.Exists(directory));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void A_node_keeps_the_literal_directory_if_its_own_files_are_there(int owner, bool isKept)
    {
        string directory = $"${_variable}/data";
        File.WriteAllText(Path.Combine(Directory.CreateDirectory($"{directory}/{owner}").FullName, "identity"), "");
        ConfigurationResult result = Load(directory);
        Assert.Equal(isKept ? Path.GetFullPath(directory) : _place.PathOf("data"), result.Options?.Cluster.DbRootDir);
        Assert.Equal(
            isKept, result.Notices.Any(notice => notice.Contains($"already has files in {Path.GetFullPath($"{directory}/1")}", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_variable_in_the_middle_of_a_path_is_taken_literally_and_gets_a_notice() =>
        Assert.Contains("only a variable at the start", Load(_place.PathOf("$USER")).Notices[0], StringComparison.Ordinal);

    [Fact]
    public void The_path_of_the_file_is_expanded_too()
    {
        _place.Write("n1.toml", _place.Cluster());
        Assert.Empty(ConfigurationLoader.Load("~/n1", new Dictionary<string, string> { ["HOME"] = _place.Root }, []).Mistakes);
    }

    [Fact]
    public void Options_from_code_are_expanded_in_a_copy()
    {
        Environment.SetEnvironmentVariable(_variable, _place.Root);
        DEngineOptions options = _place.Options(_place.Cluster());
        options.Cluster.DbRootDir = $"${_variable}/data";
        Assert.Equal($"{_place.Root}/data", ConfigurationLoader.Check(options).Options?.Cluster.DbRootDir);
        Assert.Equal($"${_variable}/data", options.Cluster.DbRootDir);
    }

    private ConfigurationResult Load(string directory) => _place.Load(
        _place.Cluster(),
        new Dictionary<string, string> { ["HOME"] = _place.Root, [_variable] = _place.Root },
        new("cluster.db_root_dir", directory),
        new("cluster.log_dir", directory));
}
