using System.Reflection;
using Xunit.Sdk;

namespace DEngine.Server.Tests.FrontEnds;

/// <summary>Runs a theory on every front end, except those that lack the feature.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class EachFrontEndAttribute : DataAttribute
{
    public FrontEnd[] Except { get; set; } = [];

    public override IEnumerable<object[]> GetData(MethodInfo testMethod) =>
        Enum.GetValues<FrontEnd>().Except(Except).Select(frontEnd => new object[] { frontEnd });
}
