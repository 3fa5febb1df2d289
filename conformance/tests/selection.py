"""Lets a shared fixture prepare only what the selected tests need."""


def selected_params(request, name):
    """Returns the values of a parameter in all selected tests that use the fixture of `request`."""
    tests = [item for item in request.session.items if request.fixturename in item.fixturenames]
    return [test.callspec.params[name] for test in tests if name in test.fixturenames]
