using System.Text.RegularExpressions;

namespace DEngine.Tidy;

public sealed partial class SolutionTests
{
    [Fact]
    public void The_solution_contains_every_project()
    {
        string solution = Repository.Read("DEngine.sln").Replace('\\', '/');
        Findings.MustBeExcepted(
            from project in Repository.Files("*.csproj")
            where !solution.Contains($"\"{project}\"", StringComparison.Ordinal)
            select new Finding(project, "is not in DEngine.sln; dotnet sln add"),
            "Building the solution must build every project.",
            new Excepted("tests/EntityFrameworkCore.Specification/DEngine.EntityFrameworkCore.Specification.csproj", "only the release check builds it"));
    }

    [Fact]
    public void No_package_version_is_a_range_or_a_wildcard()
    {
        Findings.MustBeExcepted(
            from line in Repository.Read("Directory.Packages.props").Split('\n')
            where line.Contains("<PackageVersion", StringComparison.Ordinal) && !OneNumber().IsMatch(line)
            select new Finding("Directory.Packages.props", line.Trim()),
            "A wildcard makes the build irreproducible, and a range can prevent an application from using a later version.");
    }

    [Fact]
    public void The_jobs_of_the_workflow_run_every_stage_of_CI_once()
    {
        string[] lanes = Lanes().Match(Repository.Read(".ci/test.sh")).Groups["names"].Value.Split('|');
        IEnumerable<string> stages =
            from match in Stage().Matches(Repository.Read(".ci/run"))
            let stage = match.Groups["name"].Value
            from lane in stage == "remainder" ? lanes : [""]
            select $"{stage} {lane}";
        IEnumerable<string> inJobs =
            from job in Job().Matches(Repository.Read(".github/workflows/ci.yml"))
            from stage in job.Groups["stages"].Value.Trim().Split(' ')
            select $"{stage} {job.Groups["lane"]}";
        Assert.NotEmpty(stages);
        Assert.Equal(stages.Order(StringComparer.Ordinal), inJobs.Order(StringComparer.Ordinal));
    }

    [GeneratedRegex(@"\$lane =~ \^\((?<names>[a-z|]+)\)")]
    private static partial Regex Lanes();

    [GeneratedRegex(@"^stage_(?<name>\w+)\(\)", RegexOptions.Multiline)]
    private static partial Regex Stage();

    [GeneratedRegex(@"- \{ stages: (?<stages>[a-z ]+)(, lane: (?<lane>\w+))?")]
    private static partial Regex Job();

    [GeneratedRegex(@" Version=""\d+(\.\d+)+(-[\w.]+)?""")]
    private static partial Regex OneNumber();
}
